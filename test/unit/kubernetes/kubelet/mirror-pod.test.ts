// Tests how static pod manifests from a file or a URL become mirror pods.

import t from 'tap'
import {
  hashOf,
  mirrorsOf,
  type PodSource,
  withNodeOwner
} from '../../../../lib/kubernetes/kubelet/static-pods/mirror-pod.js'

const pod = (name: string, more = ''): string => `kind: Pod\nmetadata: {name: ${name}}\nspec: {containers: []${more}}\n`
const list = (...items: string[]): string =>
  `kind: PodList\nitems: [${items.map(item => `{metadata: {name: ${item}}, spec: {}}`)}]`
const read = (text: string, source: PodSource = 'file') => mirrorsOf({ file: '/m/web.yaml', text }, source, 'worker-1')

t.test('a manifest yields its mirror pods or an error', async t => {
  const noPod = 'it is no Pod with a name and a spec'
  const rows: [text: string, source: PodSource, names: string, fault?: string][] = [
    [pod('a'), 'file', 'a-worker-1'],
    [`\ufeff---\r\n${pod('a').replaceAll('\n', '\r\n')}---\r\n`, 'file', 'a-worker-1'],
    [`${pod('a')}---\n${pod('b')}`, 'file', 'a-worker-1', 'only its first document counts'],
    ['kind: Service', 'file', '', noPod],
    ['', 'file', '', noPod],
    ['words', 'file', '', 'it holds no object'],
    ['kind: Pod\nmetadata:\nspec:', 'file', '', noPod],
    [pod('a', ', tolerations: 1'), 'file', '', noPod],
    [list('a'), 'file', '', noPod],
    [pod('a'), 'http', 'a-worker-1'],
    [list('a', 'b'), 'http', 'a-worker-1 b-worker-1'],
    [list(), 'http', ''],
    ['', 'http', ''],
    ['kind: PodList\nitems: [1]', 'http', '', `${noPod}, nor a PodList of such`]
  ]
  for (const [text, source, names, error] of rows) {
    const found = read(text, source)
    t.strictSame(
      [found.mirrors.map(({ metadata }) => metadata.name).join(' '), found.fault],
      [names, error],
      JSON.stringify(text)
    )
  }
})

t.test('a mirror pod gets its node, owner, namespace and source annotation', async t => {
  const [fromFile, fromUrl] = [
    read(pod('a', ', priority: 0400, hostPID: yes')).mirrors[0],
    read(pod('a'), 'http').mirrors[0]
  ]
  const tolerations = [{ operator: 'Exists', effect: 'NoExecute' }]
  t.strictSame(fromFile?.spec, { containers: [], priority: 256, hostPID: true, nodeName: 'worker-1', tolerations })
  t.strictSame(fromUrl?.spec, { containers: [], nodeName: 'worker-1' })
  const { metadata } = withNodeOwner(fromUrl as never, { metadata: { name: 'worker-1', uid: 'n1' } } as never, 0)
  t.strictSame(metadata.ownerReferences, [
    { apiVersion: 'v1', kind: 'Node', name: 'worker-1', uid: 'n1', controller: true }
  ])
  t.equal(metadata.annotations?.['kubernetes.io/config.source'], 'http')
  t.equal(metadata.namespace, 'default')
})

t.test("a static pod's hash changes when its manifest changes", async t => {
  const hashes = (text: string, source?: PodSource) => read(text, source).mirrors.map(hashOf)
  t.strictSame(hashes(pod('a')), hashes(pod('a')))
  t.strictNotSame(hashes(pod('a')), hashes(pod('a', ', priority: 1')))
  t.equal(
    hashes(list('a', 'b'), 'http')[0],
    hashes(list('a', 'c'), 'http')[0],
    'the hash does not change when another pod in the list changes'
  )
})
