// Tests the sentence for a write, from two versions of an object. No sentence may claim more than the record shows.

import t from 'tap'
import { aspectsOf, compareAspects } from '../../../../lib/kubernetes/apiserver/history/aspects.js'
import { History } from '../../../../lib/observability/history/why/index.js'
import { describeChange } from '../../../../lib/observability/history/why/sentences.js'

function entryOf(kind, before, after) {
  const aspects = aspectsOf(kind, { metadata: {}, ...after }, false)
  return {
    ...compareAspects(kind, aspectsOf(kind, { metadata: {}, ...before }, false), aspects),
    state: aspects.values
  }
}

function sentenceOf(kind, before, after, { isPreviousMissing = false, ...overrides } = {}) {
  const object = `${kind}/default/x`
  const common = { type: 'write', object, resource: 'things', user: 'me', program: 'I' }
  const first = { ...common, ...entryOf(kind, before, before), revision: 1, previous: 0, changes: ['created'] }
  const second = { ...common, ...entryOf(kind, before, after), revision: 2, previous: 1, ...overrides }
  const entries = isPreviousMissing ? [second] : [first, second]
  const history = new History(entries.map(entry => ({ atUs: 0, clusterMs: 0, address: 'a/apiserver', entry })) as never)
  return describeChange(history, history.write(2) as never, object).replace(/^I \(user \S+\) |\.$/g, '')
}

const at = (generation, spec, rest = {}) => ({ metadata: { generation }, spec, ...rest })
const web = (container = {}, spec = {}, metadata = {}) => ({
  replicas: 1,
  template: { metadata, spec: { containers: [{ name: 'web', image: 'nginx:1', ...container }] } },
  ...spec
})
const deployment = 'Deployment.apps'
const custom = 'Thing.example.com'
const containerPath = 'spec.template.spec.containers[web]'

const specChanges: [string, object, object, string][] = [
  [
    deployment,
    web(),
    web({ image: 'nginx:2' }),
    'changed the image of container web in the Deployment from nginx:1 to nginx:2'
  ],
  [
    deployment,
    web(),
    web({ image: '$&{}' }, { replicas: 2 }),
    'changed the image of container web in the Deployment from nginx:1 to $&{}, and also changed spec.replicas'
  ],
  [deployment, web(), web({}, { minReadySeconds: 1 }), 'changed spec.minReadySeconds of the Deployment'],
  [deployment, web(), web({}, { replicas: 3 }), 'scaled the Deployment from 1 to 3'],
  [
    deployment,
    web(),
    web({}, { replicas: 3, minReadySeconds: 1 }),
    'scaled the Deployment from 1 to 3, and also changed spec.minReadySeconds'
  ],
  [deployment, web(), web({ env: [{ name: 'A', value: 'a' }] }), `changed ${containerPath}.env of the Deployment`],
  [
    deployment,
    web({ env: [{ name: 'A', value: 'a' }] }),
    web({ env: [{ name: 'A', value: 'b' }] }),
    `changed ${containerPath}.env[A].value of the Deployment`
  ],
  [
    deployment,
    web(),
    web({}, {}, { annotations: { 'kubectl.kubernetes.io/restartedAt': 'now' } }),
    'changed the annotation kubectl.kubernetes.io/restartedAt in the pod template of the Deployment'
  ],
  [deployment, { a: 1, b: 2 }, { b: 2, a: 1 }, 'changed the annotations of the Deployment'],
  ['CronJob.batch', { schedule: '@daily' }, { schedule: '@hourly' }, 'set the schedule of the CronJob to "@hourly"'],
  [
    'Pod',
    web().template.spec,
    web({ image: 'nginx:2' }).template.spec,
    'changed the image of container web in the pod from nginx:1 to nginx:2'
  ],
  [
    custom,
    {},
    { a: 1, b: 1, c: 1, d: 1, e: 1, f: 1 },
    'changed spec.a, spec.b, spec.c, spec.d and 2 more fields of the Thing'
  ],
  [custom, {}, { '{}': 1, $$: 1 }, 'changed spec[{}] and spec[$$] of the Thing'],
  [custom, {}, { constructor: 1 }, 'changed spec.constructor of the Thing'],
  [custom, { size: 2n ** 60n }, { size: 2n ** 60n + 1n }, 'changed spec.size of the Thing'],
  [
    custom,
    { list: [{ name: 'a' }, { name: 'b' }] },
    { list: [{ name: 'b' }, { name: 'a' }] },
    'changed spec.list of the Thing'
  ],
  [custom, { template: 'a' }, { template: 'b' }, 'changed spec.template of the Thing'],
  [custom, { replicas: 1 }, {}, 'changed spec.replicas of the Thing'],
  [custom, {}, {}, 'changed the Thing']
]

t.test('a change of a spec names the fields, and the old and new image', async t => {
  for (const [kind, before, after, expected] of specChanges)
    t.equal(sentenceOf(kind, at(1, before), at(2, after)), expected)
  const service = (app, targetPort) => ({ spec: { selector: { app }, ports: [{ port: 80, targetPort }] } })
  t.equal(
    sentenceOf('Service', service('a', 80), service('b', 80)),
    'changed the selector of the Service from app=a to app=b'
  )
  t.equal(sentenceOf('Service', service('a', 80), service('a', 81)), 'changed spec.ports[0].targetPort of the Service')
})

t.test('the record has no value of a spec except images, and no key of a Secret', async t => {
  const withMark = web({ env: [{ name: 'A', value: 'MARK' }], args: ['MARK'] })
  t.notMatch(JSON.stringify(entryOf(deployment, at(1, web({ env: [{ name: 'A' }] })), at(2, withMark))), 'MARK')
  t.strictSame(entryOf('Secret', { data: {} }, { data: { MARK: 'MARK' } }), { changes: [], state: {} })
})

t.test('a record without fields keeps its sentence', async t => {
  const old = { fields: undefined, images: undefined }
  const sentenceFor = spec => sentenceOf(deployment, at(1, web()), at(2, spec), old)
  t.equal(sentenceFor(web({ image: 'nginx:2' })), 'changed the pod template of the Deployment')
  t.equal(sentenceFor(web({}, { minReadySeconds: 1 })), 'changed the spec of the Deployment')
})

t.test('a deletion is not a change of the spec, although it raises the generation', async t => {
  const deleted = { metadata: { generation: 2, deletionTimestamp: 'now' }, spec: {} }
  t.strictSame(entryOf(custom, at(1, {}), deleted).changes, ['terminating'])
})

t.test('a list says what it gained and lost, if the record has its previous value', async t => {
  const tainted = (...keys) => ({ spec: { taints: keys.map(key => ({ key, effect: 'NoExecute' })) } })
  const missing = { isPreviousMissing: true }
  t.equal(sentenceOf('Node', tainted('a'), tainted('a', 'b')), 'tainted x with b:NoExecute')
  t.equal(sentenceOf('Node', tainted('a'), tainted('b')), 'replaced the taint a:NoExecute of x with b:NoExecute')
  t.equal(sentenceOf('Node', tainted('a', 'b'), tainted()), 'removed the taints a:NoExecute and b:NoExecute from x')
  t.equal(sentenceOf('Node', tainted('a', 'b'), tainted('b', 'a')), 'changed the NoExecute taints of x')
  t.equal(sentenceOf('Node', tainted('a', 'b'), tainted('a'), missing), 'changed the NoExecute taints of x')
  const held = (...finalizers) => ({ metadata: { finalizers } })
  t.equal(sentenceOf(custom, held('a', 'b'), held('a')), 'removed the finalizer b from the Thing')
  t.equal(sentenceOf(custom, held('a', 'b'), held('a'), missing), 'changed the finalizers of the Thing')
})

t.test('a condition is not said to have ended unless it had begun', async t => {
  const withCondition = (type, status) => ({
    spec: {},
    status: { conditions: status === undefined ? [] : [{ type, status }] }
  })
  for (const [kind, type, before, after, expected] of [
    ['Node', 'DiskPressure', 'True', 'False', 'reported that x no longer has DiskPressure'],
    ['Node', 'DiskPressure', 'False', 'Unknown', 'set the condition DiskPressure of x to Unknown'],
    [custom, 'Failed', undefined, 'False', 'set the condition Failed of the Thing to False'],
    [custom, 'Ready', 'True', undefined, 'removed the condition Ready from the Thing'],
    [custom, 'Available', 'True', 'Unknown', 'set the condition Available of the Thing to Unknown'],
    [custom, 'Progressing', 'True', 'False', 'reported Progressing=False for the Thing'],
    [deployment, 'Progressing', 'False', 'Unknown', 'no longer reported the rollout of the Deployment as failed']
  ])
    t.equal(sentenceOf(kind, withCondition(type, before), withCondition(type, after)), expected)
})

t.test('a pod is force-deleted only if a client skipped its grace period', async t => {
  const removal = (terminationGracePeriodSeconds, overrides = {}) => {
    const spec = { nodeName: 'n', terminationGracePeriodSeconds }
    const pod = { metadata: { deletionTimestamp: 'now' }, spec, status: { phase: 'Running' } }
    return sentenceOf('Pod', pod, pod, { changes: ['deleted'], ...overrides })
  }
  t.equal(removal(30), 'force-deleted the pod')
  t.equal(removal(0), 'removed the pod')
  t.equal(removal(30, { user: 'system:node:n' }), 'removed the pod')
})

t.test('a client that writes a holder into a Lease has not necessarily taken it', async t => {
  const heldBy = holderIdentity => ({ spec: { holderIdentity } })
  t.equal(sentenceOf('Lease.coordination.k8s.io', heldBy('a'), heldBy('b')), 'set the holder of the Lease to b')
})
