// Tests the dashboard's edits against an API server, and compares them with those of the real `kubectl edit`.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { kubectlPath } from '../../../../build/kubectl-helm-binaries.js'
import { readYaml } from '../../../../lib/kubernetes/yaml/index.js'
import { readAction } from '../../../../lib/tools/dashboard/actions/index.js'
import {
  applyText,
  findOverwrittenFields,
  formatForEditing,
  locateObject,
  performObjectAction,
  planEdit,
  readObject
} from '../../../../lib/tools/dashboard/manifests/index.js'
import { afterFile } from '../../../support/after-file.js'
import { isLong } from '../../../support/long.js'
import { skipUnlessUnixShell } from '../../../support/prerequisites.js'
import { noKubectl, TestCluster } from '../../kubernetes/apiserver/fixture-cluster.js'
import { applyEdit, editedObjects, edits, widgetDefinition } from './random-edits.js'
import { clientRunnerOf } from './run-with-client.js'

const table = JSON.parse(readFileSync(new URL('../../../../resources/schemas.json', import.meta.url), 'utf8'))
const schemas = { get: name => table[name] }
const cluster = await TestCluster.start({ listen: true })
afterFile(() => cluster.close())
const run = clientRunnerOf(cluster)
const read = (key: string) => run(api => readObject(api, key))
const apply = (object: object) => run(api => applyText(api, JSON.stringify(object)))

await apply(widgetDefinition)
await cluster.until(
  'Widgets are served',
  async () => (await cluster.get('/apis/example.com/v1/widgets')).status === 200
)

async function create(body: any, name: string, namespace = 'default'): Promise<string> {
  const { ok, text } = await apply({ ...body, metadata: { ...body.metadata, name, namespace } })
  if (!ok) throw new Error(text)
  const prefixes = { Service: 'services/specs', Widget: 'example.com/widgets' }
  return `${prefixes[body.kind] ?? `${body.kind.toLowerCase()}s`}/${namespace}/${name}`
}

/** Takes the path of the page, from the text in its editor to the API server. */
async function editOnPage(key: string, original: any, change: (object: any) => unknown): Promise<any> {
  const shown = readYaml(formatForEditing(original)).value
  const patch = planEdit(original, formatForEditing((change(shown) ?? shown) as never), schemas)
  if (typeof patch === 'string') return { ok: false, text: patch }
  const action = readAction(JSON.parse(JSON.stringify({ action: 'edit', key, patch })))
  return run(function* (api) {
    return yield* performObjectAction(api, action as never, (yield* locateObject(api, key)) as never, 0)
  })
}

const inPlace = change => object => void change(object)
const edit = async (key: string, change) => editOnPage(key, await read(key), inPlace(change))
const [deployment, configMap, secret, service, , widget] = editedObjects
const podSpecOf = object => object.spec.template.spec

t.test('an edit removes a key, renames a container, and keeps finalizers and the values of a Secret', async t => {
  const web = await create(deployment, 'web')
  const result = await edit(web, object => (podSpecOf(object).containers[0].name = 'first'))
  t.strictSame(result, { ok: true, text: 'Deployment web was edited.' })
  const edited = await read(web)
  t.strictSame(
    podSpecOf(edited).containers.map(({ name }) => name),
    ['first', 'two']
  )
  t.hasStrict(edited.metadata, deployment?.metadata)
  const password = await create(secret, 'password')
  await edit(password, object => delete object.data.a)
  t.strictSame((await read(password)).data, { b: 'dHdv' })
})

t.test('an edit can switch a union, and remove one of two items with the same merge key', async t => {
  const key = await create(deployment, 'union')
  await edit(key, object => (object.spec.strategy = { type: 'Recreate' }))
  t.strictSame((await read(key)).spec.strategy, { type: 'Recreate' })
  const ports = ['TCP', 'UDP'].map(protocol => ({ name: protocol.toLowerCase(), port: 53, protocol }))
  const dns = await create({ ...service, spec: { ports } }, 'dns')
  await edit(dns, object => object.spec.ports.shift())
  t.strictSame((await read(dns)).spec.ports, [{ ...ports[1], targetPort: 53 }])
})

t.test('an edit that cannot be made says why, and changes nothing', async t => {
  const key = await create(deployment, 'fixed')
  const original = await read(key)
  const rows = [
    [object => (object.apiVersion = 'apps/v2'), /cannot change apiVersion/],
    [object => (object.kind = 'StatefulSet'), /cannot change kind/],
    [object => (object.metadata.name = 'other'), /cannot change metadata.name/],
    [object => (object.metadata.namespace = 'other'), /cannot change metadata.namespace/],
    [object => delete object.metadata.uid, /cannot change metadata.uid/],
    [object => (object.metadata.resourceVersion = '1'), /the object has been modified/],
    [object => (object.spec.replica = 2), /^Deployment fixed: unknown field "spec.replica"/],
    [object => (object.spec.replicas = -1), /must be greater than or equal to 0/],
    [object => (object.spec.replicas = 2n ** 60n), /a browser would round/],
    [object => (object.status = { replicas: 9 }), /was not changed/]
  ] as const
  for (const [change, text] of rows) t.match(await edit(key, change), { ok: false, text }, String(text))
  t.strictSame(await read(key), original)
  const text = formatForEditing(original)
  t.strictSame(planEdit(original, `# A comment\n${text.replace('  namespace: default\n', '')}`, schemas), {})
  for (const other of ['', `${text}---\n${text}`]) t.match(planEdit(original, other, schemas), /exactly one object/)
  t.match(planEdit(original, 'a: [', schemas), /cannot be applied: line 1/)
  t.match(await read('deployments/default/none'), /"none" not found/)
  t.match(await read('example.org/cats/tom'), /no such kind/)
  t.match(await read('deployments/web'), /not the key of an object/)
})

t.test('the newer changes that an edit would undo are found, and no others', async t => {
  const scale = replicas => object => (object.spec.replicas = replicas)
  const setImage = (index, image) => object => (podSpecOf(object).containers[index].image = image)
  const containers = 'spec.template.spec.containers'
  const rows = [
    [deployment, scale(5), setImage(0, 'a'), []],
    [deployment, scale(5), scale(5), []],
    [deployment, scale(5), scale(2), ['spec.replicas']],
    [deployment, setImage(1, 'b'), setImage(0, 'a'), []],
    [deployment, setImage(0, 'b'), object => podSpecOf(object).containers.shift(), [`${containers}[one].image`]],
    [deployment, object => podSpecOf(object).containers.shift(), setImage(0, 'a'), [`${containers}[one]`]],
    [deployment, object => podSpecOf(object).containers.reverse(), setImage(0, 'a'), [containers]],
    [configMap, object => object.metadata.finalizers.push('a.b/new'), object => object.metadata.finalizers.pop(), []],
    [configMap, object => (object.data.d = 'd'), object => delete object.data, ['data.d']],
    [
      widget,
      object => object.spec.containers.pop(),
      object => (object.spec.containers[0].image = 'a'),
      ['spec.containers']
    ]
  ] as const
  for (const [index, [body, theirs, mine, expected]] of rows.entries()) {
    const key = await create(body, `both-${index}`)
    const original = await read(key)
    await edit(key, theirs)
    const edited = structuredClone(original)
    mine(edited)
    const patch = planEdit(original, formatForEditing(edited), schemas)
    t.strictSame(findOverwrittenFields(original, await read(key), patch as never, schemas), expected, `${mine}`)
  }
})

/** Leaves out what differs between two objects that were created alike. */
function comparable({ metadata, ...rest }: any): object {
  const { namespace: _, uid: _uid, resourceVersion: _version, creationTimestamp: _time, ...kept } = metadata
  return { ...rest, metadata: kept }
}

t.test('random edits give the same objects as kubectl edit', { skip: noKubectl || skipUnlessUnixShell }, async t => {
  for (const name of ['page', 'kubectl']) await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })
  const drawn = await fc.sample(edits, { seed: 1, numRuns: isLong ? 400 : 48 })
  const cases: any[] = []
  for (const [index, steps] of drawn.entries()) {
    const body = editedObjects[index % 2 === 0 ? 0 : (index >> 1) % editedObjects.length]
    const onPage = await create(body, `case-${index}`, 'page')
    const withKubectl = await create(body, `case-${index}`, 'kubectl')
    const edited = applyEdit(await read(withKubectl), steps)
    cases.push({ steps, onPage, withKubectl, edited, original: await read(onPage) })
  }

  // One run of kubectl edits all objects. While its editor is open, somebody else labels them.
  const kinds = editedObjects.map(({ kind }) => kind).join()
  const list = join(cluster.directory, 'edited.yaml')
  const editor = join(cluster.directory, 'editor.sh')
  writeFileSync(list, cases.map(({ edited }) => formatForEditing(edited)).join('---\n'))
  const label = `"${kubectlPath()}" --kubeconfig="${cluster.kubeconfig()}" label ${kinds} -A -l a=a,!newer newer=yes`
  writeFileSync(editor, `[ -e "$0.ran" ] || ${label}\n: > "$0.ran"\n/bin/cp "${list}" "$1"\n`)
  const output = await cluster.kubectl(['edit', kinds, '-n', 'kubectl'], {
    env: { KUBE_EDITOR: `/bin/sh ${editor}`, TMPDIR: cluster.directory }
  })

  let changedCount = 0
  for (const { steps, onPage, withKubectl, original } of cases) {
    const { ok, text } = await editOnPage(onPage, original, object => applyEdit(object, steps))
    if (ok) changedCount++
    t.strictSame(comparable(await read(onPage)), comparable(await read(withKubectl)), text)
  }
  t.match(output, /labeled/)
  t.ok(changedCount > cases.length / 3, `${changedCount} of ${cases.length} edits were valid`)
})
