// Tests how the history resolves causes, on records that are written by hand. No cause may be a guess.

import t from 'tap'
import { explain, findSubject, formatExplanation, History } from '../../../../lib/observability/history/why/index.js'

const node = 'Node//worker-1'
const lease = 'Lease.coordination.k8s.io/kube-node-lease/worker-1'
const pod = 'Pod/default/web'
const controller = 'control-0/node-lifecycle-controller'
const components = [
  { address: 'control-0/apiserver', actor: 'apiserver', state: 'running', isLeader: false },
  { address: 'control-0/controller-manager', actor: 'controller-manager', state: 'running', isLeader: true },
  ...[0, 1, 2].map(index => ({
    address: `control-${index}/store`,
    actor: 'store',
    state: 'running',
    isLeader: index === 0
  }))
]

const at = (seconds, entry, address = 'control-0/apiserver') => ({
  what: 'history',
  atUs: 0,
  clusterMs: seconds * 1000,
  address,
  entry
})
const write = (object, revision, previous, fields) => ({
  type: 'write',
  object,
  resource: 'things',
  revision,
  previous,
  changes: [],
  ...fields
})

function fault(id, fromSeconds, toSeconds, effect, ...targets) {
  const entry = { type: 'fault', phase: 'began', id, action: 'kill', text: `You kill ${id}`, effect, targets }
  return [
    at(fromSeconds, entry),
    ...(toSeconds > 150 ? [] : [at(toSeconds, { ...entry, phase: 'ended', targets: [] })])
  ]
}

function ask(records, object) {
  const history = new History(records.flat().sort((a, b) => a.clusterMs - b.clusterMs))
  const explanation = explain(history, object, { components, nowMs: 150_000 } as never)
  return { ...explanation, text: formatExplanation(explanation) }
}

const silence = { type: 'silence', address: 'worker-1/kubelet', forMs: 50_000, lease: { object: lease, revision: 2 } }
const unreachable = [
  at(1, write(node, 1, 0, { from: 'worker-1/kubelet', changes: ['created'], state: { Ready: 'True' } })),
  at(100, write(lease, 2, 0, { from: 'worker-1/kubelet' })),
  at(
    150,
    write(node, 9, 1, { from: controller, changes: ['Ready'], state: { Ready: 'Unknown' }, why: { causes: [silence] } })
  )
]
const request = { type: 'request', servers: ['control-0/apiserver'], forMs: 10_000 }
const failedRenewal = at(
  120,
  { type: 'decision', id: '1.1', object: lease, action: 'failed', why: { causes: [request] } },
  'worker-1/kubelet'
)
const renewal = at(110, write(lease, 3, 2, { from: 'worker-1/kubelet' }))
const hit = (id, client) => at(111, { type: 'hit', id, client })
const never = Number.POSITIVE_INFINITY

const harmless = { delayMs: 0, failShare: 0, rate: 1 }
const weak = (id, effect, target, strength) =>
  fault(id, 102, never, effect, target).map(record => ({
    ...record,
    entry: { ...record.entry, strength: { ...harmless, ...strength } }
  }))
const weakLink = strength => weak('a', 'degraded', 'worker-1>control-0', strength)
const endedSkew = offsetMs =>
  fault('a', 20, 50, 'clock', 'worker-1').map(record => ({
    ...record,
    entry: { ...record.entry, strength: { ...harmless, offsetMs } }
  }))
const drop = seconds => at(seconds, { type: 'drop', to: 'control-0/apiserver' }, 'worker-1/kubelet')
const failedWith = fields => ({
  ...failedRenewal,
  entry: { ...failedRenewal.entry, why: { causes: [{ ...request, resource: 'leases', ...fields }] } }
})
const stall = resource =>
  at(111, { type: 'stall', client: 'worker-1/kubelet', resource, causes: [{ type: 'fault', id: 'a' }] })

const silences = [
  ['no link that is 1 ms slow', [weakLink({ delayMs: 1 }), failedRenewal], []],
  ['a link that is 8 s slow', [weakLink({ delayMs: 8_000 }), failedRenewal], ['a']],
  ['no lossy link that dropped nothing', [weakLink({ failShare: 0.1 }), drop(104), failedRenewal], []],
  ['a lossy link that dropped a message', [weakLink({ failShare: 0.1 }), drop(110), failedRenewal], ['a']],
  ['no link over which an error arrived', [weakLink({ failShare: 0.9 }), failedWith({ hasResponded: true })], []],
  ['a rule that held the request', [fault('a', 102, never, 'api'), stall('leases'), failedWith({})], ['a']],
  ['no rule that held another request', [fault('a', 102, never, 'api'), stall('events'), failedWith({})], []],
  ['a clock that was set far back', [weak('a', 'clock', 'worker-1', { offsetMs: -600_000 })], ['a']],
  ['no clock that is a little late', [weak('a', 'clock', 'worker-1', { offsetMs: -500 })], []],
  ['a clock that had been ahead', [endedSkew(600_000)], ['a']],
  ['no clock that has caught up since', [endedSkew(30_000)], []],
  ['no clock that is ahead', [weak('a', 'clock', 'worker-1', { offsetMs: 600_000 })], []],
  ['a clock that is very slow', [weak('a', 'clock', 'worker-1', { rate: 0.1 })], ['a']],
  ['a dead machine', [fault('a', 102, never, 'down', 'worker-1')], ['a']],
  ['a paused kubelet', [fault('a', 102, never, 'paused', 'worker-1/kubelet')], ['a']],
  ['no fault on another machine', [fault('a', 102, never, 'down', 'worker-2')], []],
  ['no fault on another actor', [fault('a', 102, never, 'down', 'worker-1/kube-proxy')], []],
  ['no fault that had ended', [fault('a', 10, 90, 'down', 'worker-1')], []],
  [
    'no brief stop beside a lasting one',
    [fault('a', 101, 102, 'down', 'worker-1'), fault('b', 105, never, 'down', 'worker-1')],
    ['b']
  ],
  [
    'the cut link on which a renewal failed',
    [fault('a', 102, never, 'cut', 'control-0>worker-1'), failedRenewal],
    ['a']
  ],
  ['no link that the kubelet does not use', [fault('a', 102, never, 'cut', 'worker-1>worker-2'), failedRenewal], []],
  [
    'no lossy link beside a cut',
    [fault('a', 102, never, 'cut', 'worker-1>*'), fault('b', 102, never, 'degraded', 'worker-1>*'), failedRenewal],
    ['a']
  ],
  ['a dead API server', [fault('a', 102, never, 'down', 'control-0/apiserver'), failedRenewal], ['a']],
  ['no minority of the store', [fault('a', 102, never, 'down', 'control-1'), failedRenewal], []],
  [
    'a majority of the store',
    [fault('a', 102, never, 'down', 'control-1'), fault('b', 103, never, 'down', 'control-2/store'), failedRenewal],
    ['a', 'b']
  ],
  ['a rule that hit the kubelet', [fault('a', 102, never, 'api'), hit('a', 'worker-1/kubelet'), failedRenewal], ['a']],
  ['no rule that hit somebody else', [fault('a', 102, never, 'api'), hit('a', 'worker-2/kubelet'), failedRenewal], []],
  ['the watch that hid a renewal', [fault('a', 102, never, 'api'), hit('a', controller), renewal], ['a']],
  ['the clock that dated a renewal', [fault('a', 102, never, 'clock', 'worker-1'), renewal], ['a']]
]

for (const [name, records, faults] of silences)
  t.test(`a missed heartbeat leads to ${name}`, async t => {
    const answer = ask([...unreachable, ...records], node)
    t.strictSame(answer.faults, faults)
    t.equal(
      /No recorded fault explains|The record does not show/.test(answer.steps.map(({ gap }) => gap).join()),
      faults.length === 0,
      'only a gap is called one'
    )
  })

t.test('a missed heartbeat also leads to a clock that used up the first part of the silence', async t => {
  const [created, lastRenewal, marked] = unreachable
  const faultsOf = (renewalSeconds, ...records) =>
    ask([created, { ...lastRenewal, clusterMs: renewalSeconds * 1000 }, marked, ...records], node).faults
  const late = weak('a', 'clock', 'worker-1', { offsetMs: -600_000 })
  const slow = weak('a', 'clock', 'worker-1', { rate: 0.1 })
  const killAt = seconds => fault('b', seconds, never, 'down', 'worker-1')
  const outage = [fault('b', 112, never, 'paused', 'control-0/apiserver'), failedRenewal]
  t.strictSame(faultsOf(110, late, ...outage), ['a', 'b'], 'a renewal did not count, and the next one failed')
  t.strictSame(faultsOf(110, late, killAt(115)), ['a', 'b'], 'a renewal did not count, and the kubelet died')
  t.strictSame(faultsOf(100, late, killAt(105)), ['b'], 'the late clock dated no renewal')
  t.strictSame(faultsOf(100, slow, ...outage), ['a', 'b'], 'a renewal was late, and then failed')
  t.strictSame(faultsOf(100, slow, killAt(105)), ['b'], 'the kubelet died before its renewal was due')
})

t.test('a missed heartbeat leads to the pause of its observer, whose cache may have caught up', async t => {
  const [created, lastRenewal, marked] = unreachable
  const pause = fault('a', 101, 148, 'paused', 'control-0/controller-manager')
  const faultsOf = renewalSeconds =>
    ask([created, { ...lastRenewal, clusterMs: renewalSeconds * 1000 }, marked, pause], node).faults
  t.strictSame(faultsOf(140), ['a'], 'the Lease was renewed during the pause')
  t.strictSame(faultsOf(149), ['a'], 'the Lease was renewed just after it')
  t.strictSame(faultsOf(100), [], 'the observer missed no renewal')
})

t.test('faults are ruled out only if there has been none', async t => {
  t.match(ask(unreachable, node).steps[0]?.gap, /^No recorded fault explains why/)
  t.match(
    ask([...unreachable, fault('a', 102, never, 'down', 'worker-2')], node).steps[0]?.gap,
    /^The record does not show why/
  )
})

const tainted = at(
  2,
  write(node, 2, 1, { user: 'ann', program: 'kubectl', changes: ['NoExecute'], state: { NoExecute: 'x' } })
)
const labelled = at(
  3,
  write(node, 3, 2, { user: 'bob', program: 'kubectl', changes: ['labels'], state: { NoExecute: 'x' } })
)
const byTaint = { causes: [{ type: 'state', revision: 3, aspects: ['NoExecute'] }] }
const deleted = at(4, write(pod, 5, 4, { from: controller, changes: ['deleted'], why: byTaint }))

t.test('a decision leads to the write that made the state, and not to the last write', async t => {
  t.strictSame(ask([tainted, labelled, deleted], pod).text.split('\n'), [
    '00:00:02  kubectl (user ann) changed the NoExecute taints of worker-1.',
    '00:00:04  node-lifecycle-controller deleted the pod.'
  ])
})

t.test('a write that the record lacks is reported, and no older write takes its place', async t => {
  const older = at(1, write(node, 1, 0, { user: 'eve', changes: ['created'], state: { NoExecute: 'x' } }))
  t.match(ask([older, labelled, deleted], pod).steps, [
    { causes: { length: 0 }, gap: 'The record does not have the write at revision 2.' }
  ])
})

t.test('an answer says that it cannot tell which change of a batch decided', async t => {
  const other = at(3, write('Node//worker-2', 3, 0, { user: 'bob', changes: ['created'] }))
  const batched = at(
    4,
    write(pod, 5, 4, { from: controller, changes: ['deleted'], why: { causes: [2, 3], isBatch: true } })
  )
  t.match(ask([tainted, other, batched], pod).steps.at(-1).gap, /handled several changes at once/)
})

t.test('a long chain fits one screen, and keeps its origin and its end', async t => {
  const links = Array.from({ length: 300 }, (_, index) =>
    at(
      5,
      write(`ConfigMap/default/c${index}`, 11 + index, 0, {
        from: controller,
        changes: ['created'],
        why: { causes: [10 + index] }
      })
    )
  )
  const origin = at(4, write('ConfigMap/default/first', 10, 0, { user: 'ann', program: 'helm', changes: ['created'] }))
  const lines = ask([origin, ...links], 'ConfigMap/default/c40').text.split('\n')
  t.ok(lines.length <= 22 && lines.every(line => line.length <= 80))
  t.match(
    [lines[0], ...lines.slice(-2)],
    [/helm \(user ann\) created ConfigMap first/, /created the ConfigMap/, /has 21 more steps/]
  )
  t.match(ask([origin, ...links], 'ConfigMap/default/c299').steps[0].gap, /cut off after 100 steps/)
})

t.test('an object that is older than the record still says what it waits for', async t => {
  const hold = at(1, { type: 'hold', holder: 'node-lifecycle-controller', object: pod, text: 'keeps {}' }, controller)
  t.strictSame(findSubject(new History([hold] as never), 'pod/web'), { ok: true, object: pod })
  t.equal(ask([hold], pod).text, 'The last change is older than the record.\nnode-lifecycle-controller keeps the pod.')
})

t.test('the names that users choose cannot control a terminal', async t => {
  const created = at(1, write(pod, 1, 0, { user: 'a\u001b[2J\nb', program: '$&', changes: ['created'] }))
  t.equal(ask([created], pod).text.split('\n')[0], '00:00:01  $& (user a\\u001b[2J b) created the pod.')
})

t.test('a kind can be spelled in every way that kubectl accepts', async t => {
  const crd = 'CustomResourceDefinition.apiextensions.k8s.io//gears.example.com'
  const objects = [
    'Deployment.apps/default/web',
    'Service.serving.knative.dev/default/web',
    'Service/default/web',
    'Pod/shop/till',
    node
  ]
  const history = new History([
    ...objects.map((object, index) => at(1, write(object, index + 1, 0, { resource: 'services' }))),
    at(1, write(crd, 8, 0, { state: { shortNames: 'gr' } })),
    at(1, write('Gear.example.com/default/one', 9, 0, { resource: 'gears' }))
  ] as never)
  const find = (target, namespace?) => {
    const subject = findSubject(history, target, namespace)
    return subject.ok ? subject.object : subject.error
  }
  for (const kind of ['deploy', 'Deployment', 'deployments', 'deployment.apps', 'DEPLOYMENTS.APPS'])
    t.equal(find(`${kind}/web`), objects[0])
  for (const kind of ['gear', 'gears', 'gr', 'gears.example.com'])
    t.equal(find(`${kind} one`), 'Gear.example.com/default/one')
  t.equal(find('service/web'), 'Service/default/web')
  t.equal(find('services.serving.knative.dev/web'), objects[1])
  t.equal(find('no/worker-1', 'shop'), node)
  t.equal(find('etcd'), 'store')
  t.match(find('po/till'), 'add `-n shop`')
  t.match(find('po/ti', 'shop'), 'it has till')
  t.match(find('web'), 'is neither KIND/NAME')
})
