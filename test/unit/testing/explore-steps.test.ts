// Tests how an exploration reads its steps from files, and what it rejects before a cluster starts.

import { join } from 'node:path'
import t from 'tap'
import { excerptLog } from '../../../lib/testing/explore/runner/explore-error.js'
import { explore } from '../../../lib/testing/explore/runner/index.js'
import { readWorkload } from '../../../lib/testing/explore/runner/read-workload.js'
import { testdir } from '../../support/testdir.js'
import { useTools } from '../tools/manifests/tools.js'

useTools(t)

const object = (kind: string, name: string, more = {}) => ({ apiVersion: 'v1', kind, metadata: { name, ...more } })
const text = (...objects: object[]): string => objects.map(item => JSON.stringify(item)).join('\n---\n')
const a = text(object('ConfigMap', 'a'))
const outline = (input): string[] =>
  readWorkload(input).steps.map(step => `${step.name}: ${step.objects.map(item => item.metadata.name)}`)

t.test(
  "`explore` turns a folder's manifests into workload steps, ordered by file name and with shell-safe names",
  async t => {
    const files = { '10-b.yml': a, '9-a.YAML': a, 'web.yaml': a, 'web-2.json': a, 'delete.yaml': a, 'für $(x).yaml': a }
    const others = {
      'empty.yaml': '# later\n',
      '.hidden.yaml': '{',
      'README.md': '{',
      'kustomization.yaml': 'resources: [web.yaml]',
      more: {}
    }
    const names = readWorkload(testdir(t, { ...files, ...others })).steps.map(({ name }) => name)
    t.strictSame(names, ['9-a', '10-b', 'delete-2', 'fur-x', 'web', 'web-2'])
  }
)

t.test('steps follow a kustomization into subfolders', async t => {
  const patch = text({ ...object('ConfigMap', 'a'), data: { k: 'v' } })
  const overlay = text({ resources: ['b.yaml'], namespace: 'shop', namePrefix: 'my-', patches: [{ patch }] })
  const folder = testdir(t, {
    'kustomization.yaml': 'resources: [more, own.yaml]',
    'own.yaml': a,
    more: { 'kustomization.yaml': overlay, 'b.yaml': a, 'unlisted.yaml': a }
  })
  t.strictSame(outline(folder), ['own: a', 'b: my-a'])
  t.strictSame(readWorkload(join(folder, 'more')).steps, [
    { name: 'b', objects: [{ ...object('ConfigMap', 'my-a', { namespace: 'shop' }), data: { k: 'v' } }] }
  ])
})

t.test('`explore` starts a new workload step when a manifest repeats an object', async t => {
  const folder = testdir(t, {
    'all.yaml': text(object('Secret', 's'), object('ConfigMap', 'a'), object('ConfigMap', 'a'), object('Pod', 'p'))
  })
  t.strictSame(outline(folder), ['all: s,a', 'all-2: a,p'])
})

t.test('kubectl output saved by PowerShell is read and stripped of server-generated metadata', async t => {
  const saved = object('ConfigMap', 'a', { uid: 'u', resourceVersion: '7', managedFields: [], labels: { k: 'v' } })
  const list = Buffer.from(
    `\ufeff${JSON.stringify({ kind: 'List', items: [saved] }, null, 1).replaceAll('\n', '\r\n')}`,
    'utf16le'
  )
  t.strictSame(readWorkload(testdir(t, { 'a.json': list })).steps, [
    { name: 'a', objects: [object('ConfigMap', 'a', { labels: { k: 'v' } })] }
  ])
})

t.test('`explore` sets aside CRDs, webhooks and undeclared namespaces to install before the workload', async t => {
  const [crd, webhook] = [object('CustomResourceDefinition', 'c'), object('ValidatingWebhookConfiguration', 'w')]
  const objects = [
    object('Namespace', 'own'),
    object('Pod', 'p', { namespace: 'own' }),
    object('Pod', 'q', { namespace: 'shop' })
  ]
  const workload = readWorkload([
    { name: 'install', apply: [crd, webhook] },
    { name: 'use', apply: text(...objects) }
  ])
  t.strictSame(workload, { steps: [{ name: 'use', objects }], crds: [crd], webhooks: [webhook], namespaces: ['shop'] })
})

t.test('bad input produces an error report that locates the problem', async t => {
  const folder = testdir(t, {
    'good.yaml': a,
    'broken.yaml': 'a: [',
    'words.yaml': 'just words',
    'kindless.yaml': `${a}\n---\napiVersion: v1`,
    'generated.yaml': text(object('Pod', undefined, { generateName: 'p-' })),
    'unnamed.yaml': a.replace('"a"', 'null'),
    'number.yaml': a.replace('"a"', '1'),
    'many.yaml': Array(51).fill(a).join('\n---\n'),
    'accepted.txt': '# ours\r\nmissing:secret:default/a # why\r\nFINDING 1 it differs\r\n',
    patched: { 'a.yaml': a, 'kustomization.yaml': 'resources: [a.yaml]\nunknown: 1' },
    scripted: { 'steps.mjs': '' }
  })
  const at = (name: string): string => join(folder, name)
  const cases: [object, RegExp][] = [
    [{ steps: at('absent') }, /absent not found/],
    [{ steps: at('broken.yaml') }, /broken\.yaml:1: /],
    [{ steps: at('words.yaml') }, /words\.yaml:1: this is not a Kubernetes object/],
    [{ steps: at('kindless.yaml') }, /kindless\.yaml:3: an object has no kind/],
    [{ steps: at('generated.yaml') }, /has no metadata\.name/],
    [{ steps: at('unnamed.yaml') }, /has no metadata\.name/],
    [{ steps: at('number.yaml') }, /put it in quotes/],
    [{ steps: at('many.yaml') }, /51 steps; at most 50/],
    [{ steps: at('patched') }, /`kubectl kustomize .* unknown field/],
    [{ steps: at('scripted') }, /to use a module, pass its file/],
    [{ steps: [] }, /nothing to apply/],
    [{ steps: [{ name: 'a', do() {} }] }, /^step 1 must be/],
    [{ accept: at('accepted.txt') }, /accepted\.txt:3: /],
    [{ accept: at('absent') }, /^file .*absent not found/],
    [{ out: at('good.yaml') }, /cannot be written/],
    [{ command: 'node operator.mjs' }, /array of strings/],
    [{ command: ['./absent'] }, /program \.\/absent not found/],
    [{ crds: at('absent') }, /^crds: .*absent not found/],
    [{ always: () => '' }, /objects of functions/],
    [{ forMs: '5m' }, /numbers above 0/],
    [{ for: 5 }, /unknown option for;/]
  ]
  for (const [options, message] of cases) {
    const report = await explore({ steps: at('good.yaml'), command: [process.execPath, '-e', '0'], ...options })
    t.hasStrict(report, { ok: false, result: 'error', ended: 'error' })
    t.match(report.error.message, message)
  }
})

t.test('the excerpt of a long output has its beginning, any panic, and its end', async t => {
  const numbered = (word: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${word} ${at}`)
  const log = [
    ...numbered('info', 9),
    '\x1b[31mpanic: no map\x1b[0m',
    '',
    ...numbered('stack', 30),
    'again',
    'again'
  ].join('\r\n')
  t.strictSame(excerptLog(log).split('\n'), [
    ...numbered('info', 3),
    '…',
    'panic: no map',
    '…',
    ...numbered('stack', 30).slice(-11),
    'again'
  ])
})
