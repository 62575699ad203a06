// Tests the machine list, leader detection, partition descriptions and the timeline.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import {
  describeActor,
  formatDurationUs,
  formatNameList,
  leadersAt
} from '../../../../../lib/observability/history/story/index.js'
import { formatCount } from '../../../../../lib/runtime/std/index.js'
import {
  currentSentenceIndex,
  findAdjacentSentence,
  formatMoment,
  formatPodCounts,
  groupNodes,
  machineListAt,
  markPaths,
  needsAttention,
  snapToMark,
  suggestTargets,
  summarizeActor,
  windowContaining
} from '../../../../../lib/tools/dashboard/views/index.js'

const actor = (atUs, address, facts = {}, overrides = {}) => {
  const kind = address.split('/')[1]
  return {
    what: 'actor',
    atUs,
    address,
    actor: kind,
    thread: address,
    state: 'running',
    reason: '',
    facts,
    ...overrides
  }
}
const store = (atUs, machine, role, term, overrides = {}) => actor(atUs, `${machine}/store`, { role, term }, overrides)
const object = (key, kind, fields) => ({
  what: 'object',
  atUs: 5,
  revision: 1,
  key,
  object: { apiVersion: 'v1', kind, metadata: { name: key.split('/').at(-1), ...fields.metadata }, ...fields }
})
const ready = status => [{ type: 'Ready', status }]
const pod = (name, nodeName, fields = {}) =>
  object(`pods/default/${name}`, 'Pod', {
    spec: { nodeName },
    status: { phase: 'Running', conditions: ready('True') },
    ...fields
  })
const historyFrom = (...records) => {
  const history = new ClusterHistory()
  history.add(records)
  return history
}
const network = (cuts, slowMs = {}) => ({ what: 'network', atUs: 5, cuts, slowMs })

t.test('nodes are grouped by pool and zone, which are also suggested as targets', async t => {
  const node = (name, zone) =>
    object(`minions/${name}`, 'Node', { metadata: { name, labels: { 'topology.kubernetes.io/zone': zone } } })
  const history = historyFrom(
    actor(1, 'ip-1.internal/kubelet', { pool: 'general' }),
    actor(1, 'ip-2.internal/kubelet', { pool: 'general' }),
    actor(1, 'ip-3.internal/kubelet', { pool: 'general' }, { state: 'down' }),
    actor(1, 'worker-1/kubelet'),
    ...[node('guest', 'c'), node('ip-1.internal', 'b'), node('ip-2.internal', 'a'), node('ip-3.internal', 'b')],
    { what: 'object', atUs: 7, revision: 2, key: 'minions/ip-3.internal', object: null }
  )
  const { workers } = machineListAt(history, 10)
  t.strictSame(
    groupNodes(workers).map(({ title, nodes }) => `${title}: ${nodes.map(({ name }) => name)}`),
    [
      'general · a: ip-2.internal',
      'general · b: ip-1.internal,ip-3.internal',
      'worker: worker-1',
      'other nodes · c: guest'
    ]
  )
  t.hasStrict(groupNodes(workers.filter(({ name }) => name === 'worker-1')), [{ title: '' }])
  const suggested = suggestTargets(history, { name: 'exhaust', targetType: 'node' })
  t.strictSame(suggested.slice(0, 5), ['zone/a', 'zone/b', 'pool/general', 'pool/worker', 'ip-1.internal'])
})

t.test('external nodes appear in the machine list', async t => {
  const node = object('minions/guest', 'Node', { status: { conditions: ready('False') } })
  const { control, workers } = machineListAt(
    historyFrom(store(1, 'control-0', 'leader', 1), node, pod('a', 'guest')),
    9
  )
  t.equal(control.length, 1)
  t.hasStrict(workers, [{ name: 'guest', isExternal: true, problems: ['NotReady'], pods: [{ state: 'ready' }] }])
  const cut = machineListAt(
    historyFrom(store(1, 'control-0', 'leader', 1), node, network(['guest>control-0', 'control-0>guest'])),
    9
  )
  t.strictSame([cut.control[0].problems, cut.workers[0].problems], [[], ['cut off from the API', 'NotReady']])
})

t.test('a user’s controller stays on its machine while it is down', async t => {
  const history = historyFrom(actor(1, 'controller-x/reconciler', {}, { state: 'down', reason: 'killed' }))
  t.hasStrict(machineListAt(history, 9).control, [
    { name: 'controller-x', components: [{ name: 'reconciler', state: 'down' }] }
  ])
})

t.test('each machine is listed with its components, pods and problems', async t => {
  const history = historyFrom(
    actor(1, 'root/cluster'),
    store(1, 'control-10', 'follower', 2),
    store(1, 'control-2', 'leader', 2),
    { ...actor(1, 'control-2/node-lifecycle-controller'), actor: 'controller' },
    store(1, 'control-3', 'leader', 1, { state: 'paused' }),
    actor(1, 'worker-1/kubelet'),
    actor(1, 'worker-2/kubelet', {}, { state: 'down', reason: 'killed' }),
    object('minions/worker-1', 'Node', { status: { conditions: ready('True') }, spec: { unschedulable: true } }),
    object('minions/worker-2', 'Node', { status: { conditions: ready('Unknown') } }),
    pod('a', 'worker-1'),
    pod('b', 'worker-1', { metadata: { name: 'b', deletionTimestamp: 'now' } }),
    pod('c', 'worker-1', { status: { phase: 'Pending' } }),
    pod('g', 'worker-1', { status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'False' }] } }),
    pod('d', 'worker-1', { status: { phase: 'Failed' } }),
    pod('e', 'worker-1', { status: { phase: 'Succeeded' } }),
    pod('f', undefined, { status: { phase: 'Pending' } }),
    network(
      ['control-2', 'control-3', 'worker-1', 'worker-2'].flatMap(other => [
        `control-10>${other}`,
        `${other}>control-10`
      ]),
      { 'control-2>worker-1': 200 }
    )
  )
  const { control, workers, unscheduledPods } = machineListAt(history, 10)
  t.strictSame(
    control.map(({ name, state, controllers, problems, components }) => [
      name,
      state,
      controllers.map(item => item.name),
      problems,
      components[0].leaderStatus
    ]),
    [
      ['control-2', 'running', ['node-lifecycle-controller'], ['slow to worker-1: 200 ms'], 'leads'],
      ['control-3', 'paused', [], [], 'believes'],
      ['control-10', 'running', [], ['cut off'], 'no']
    ],
    'machines are sorted numerically, and a replaced leader is marked as stale'
  )
  t.strictSame(
    workers.map(({ name, state, problems }) => [name, state, problems]),
    [
      ['worker-1', 'running', ['slow to control-2: 200 ms', 'cordoned']],
      ['worker-2', 'down', ['NotReady']]
    ]
  )
  t.equal(
    formatPodCounts(workers[0].pods),
    '1 ready, 1 not ready, 1 starting, 1 terminating, 1 failed',
    'a running pod is not starting, and finished pods are not counted'
  )
  t.equal(unscheduledPods.length, 1)
  t.ok(workers.every(needsAttention))
  t.strictSame(machineListAt(history, 0).control, [], 'the list is empty before any actor has started')
})

t.test('if all links of a machine are slow, the problem is shown on that machine and not on its peers', async t => {
  const others = ['b', 'c', 'd']
  const slow = Object.fromEntries(
    others.flatMap(other => [
      [`a>${other}`, 201.4],
      [`${other}>a`, 200]
    ])
  )
  const history = historyFrom(
    ...['a', ...others].map(name => store(1, name, 'follower', 1)),
    network([], { ...slow, 'b>c': 50 })
  )
  t.strictSame(
    machineListAt(history, 10).control.map(({ problems }) => problems),
    [['slow: 200 ms'], ['slow to c: 50 ms'], ['slow to b: 50 ms'], []]
  )
})

t.test('a scheduler that has lost its Lease leads for as long as it runs', async t => {
  const old = actor(1, 'a/scheduler', { leader: true, leaseRevision: 1 })
  const successor = actor(1, 'b/scheduler', { leader: true, leaseRevision: 2 })
  const statusesWith = state => [...leadersAt(historyFrom({ ...old, state }, successor), 10).values()]
  t.strictSame(statusesWith('paused'), ['believes', 'leads'])
  t.strictSame(statusesWith('running'), ['leads', 'leads'])
})

t.test('the visible time window contains the selected time, and moves only when necessary', async t => {
  const known = { fromUs: 0, toUs: 1000 }
  t.strictSame(windowContaining(Number.POSITIVE_INFINITY, 5, known, undefined), known)
  t.strictSame(
    windowContaining(100, 1000, known, undefined),
    { fromUs: 900, toUs: 1000 },
    'the window follows the end of the trace'
  )
  const before = { fromUs: 300, toUs: 400 }
  t.equal(windowContaining(100, 350, known, before), before)
  t.strictSame(windowContaining(100, 700, known, before), { fromUs: 650, toUs: 750 })
  t.strictSame(windowContaining(100, 3, known, before), { fromUs: 0, toUs: 100 })
})

t.test(
  'the timeline steps between events, snaps to markers, and draws the markers that are inside the window',
  async t => {
    const sentence = (atUs, tone) => ({ atUs, tone, text: '', after: '', sinceUs: undefined, subject: '' })
    const sentences = [sentence(10, 'plain'), sentence(20, 'harm'), sentence(20, 'lead'), sentence(40, 'harm')]
    t.strictSame(
      [
        findAdjacentSentence(sentences, 20, 1)?.atUs,
        findAdjacentSentence(sentences, 20, -1)?.atUs,
        findAdjacentSentence(sentences, 40, 1)
      ],
      [40, 10, undefined]
    )
    t.equal(
      findAdjacentSentence([sentence(10, 'harm'), sentence(5000, 'broken')], 5009, -1)?.atUs,
      10,
      'stepping back skips an event that has only just happened'
    )
    t.strictSame(
      [currentSentenceIndex(sentences, 5), currentSentenceIndex(sentences, 20), currentSentenceIndex(sentences, 99)],
      [-1, 2, 3]
    )
    t.strictSame(
      [snapToMark(sentences, 22, 3), snapToMark(sentences, 24, 3), snapToMark(sentences, 11, 3)],
      [20, 24, 11],
      'a time near a marker snaps to it'
    )
    const marks = markPaths(sentences, { fromUs: 0, toUs: 40 })
    t.equal(marks.harm, 'M0.5000 1v-1M1.0000 1v-1')
    t.equal(markPaths(sentences, { fromUs: 0, toUs: 10 }).harm, '', 'events outside the window have no marker')
  }
)

t.test('an actor summary has its state, restarts, peers and log records', async t => {
  const message = (id, from, to) => ({
    what: 'message',
    atUs: 30,
    sentUs: 29,
    id,
    cause: 0,
    from,
    to,
    kind: 'tell',
    type: '',
    text: ''
  })
  const history = historyFrom(
    store(1, 'a', 'follower', 1),
    store(10, 'a', 'follower', 1, { state: 'down', reason: 'killed' }),
    store(20, 'a', 'follower', 2),
    store(25, 'a', 'leader', 3),
    { what: 'note', atUs: 26, address: 'a/store', event: 'became leader', fields: { term: 3 } },
    message(1, 'a/store', 'b/store'),
    message(2, 'b/store', 'a/store'),
    message(3, 'a/store', 'b/store')
  )
  const known = summarizeActor(history, 'a/store', 40, 100)
  t.hasStrict(known, {
    sinceUs: 20,
    restarts: 1,
    peers: [{ address: 'b/store', sent: 2, received: 1 }],
    notes: [{ event: 'became leader' }]
  })
  t.match(summarizeActor(history, 'a/store', 15, 100), {
    sinceUs: 10,
    restarts: 0,
    record: { reason: 'killed' },
    notes: { length: 0 }
  })
  t.equal(summarizeActor(history, 'x/store', 40, 100), undefined)
  t.hasStrict(known, { hasAllMessages: true, isSinceExact: true })
  history.add(Array.from({ length: 25_000 }, (_, index) => message(100 + index, 'c/flooder', 'a/store')))
  history.add([{ ...message(200, 'c/flooder', 'a/store'), isLost: true }])
  t.strictSame(summarizeActor(history, 'a/store', 30_000, 30_000).peers[0], {
    address: 'c/flooder',
    sent: 0,
    received: 25_000
  })
  history.add([{ what: 'gap', sinceUs: 50, atUs: 60, messages: 1 }])
  t.hasStrict(summarizeActor(history, 'a/store', 30_000, 30_000), { hasAllMessages: false })
})

t.test('times, durations, lists and names are formatted for display', async t => {
  t.strictSame(
    [
      formatMoment(4_006_000),
      formatMoment(4_006_123, 10_000),
      formatMoment(63_041_104, 60_000_000),
      formatMoment(754_006_000),
      formatMoment(7_384_500_000)
    ],
    ['4.006 s', '4.006123 s', '63.0 s', '12:34.006', '2:03:04.500']
  )
  t.strictSame([1, 999, 6000, 6400, 41_000, 1_200_000, 90_000_000, 120_000_000].map(formatDurationUs), [
    '1 µs',
    '999 µs',
    '6 ms',
    '6.4 ms',
    '41 ms',
    '1.2 s',
    '1 min 30 s',
    '2 min'
  ])
  t.strictSame([[], ['a'], ['a', 'b'], ['a', 'b', 'c', 'd'], ['a', 'b', 'c', 'd', 'e']].map(formatNameList), [
    '',
    'a',
    'a and b',
    'a, b, c and d',
    'a, b and 3 more'
  ])
  t.equal(describeActor('root/dns'), 'DNS')
  t.strictSame(
    [describeActor('control-0/store'), describeActor('control-0'), formatCount(1, 'pod'), formatCount(0, 'pod')],
    ["control-0's store", 'control-0', '1 pod', '0 pods']
  )
})

t.test('a stopped controller is listed only while the controller manager reports it as down', async t => {
  const controlActor = (name: string, kind: string, state = 'running', facts = {}) => ({
    ...actor(1, `control-0/${name}`, facts),
    actor: kind,
    state
  })
  const history = historyFrom(
    controlActor('controller-manager', 'controller-manager', 'running', { down: 'control-0/job-controller' }),
    controlActor('garbage-collector', 'controller', 'paused'),
    controlActor('deployment-controller', 'controller'),
    controlActor('ttl-controller', 'controller', 'down'),
    controlActor('web-1.nginx', 'container')
  )
  t.strictSame(
    machineListAt(history, 10).control[0]?.controllers.map(({ name, state }) => `${name} ${state}`),
    ['deployment-controller running', 'garbage-collector paused', 'job-controller down']
  )
})

t.test('the DNS server is listed as an add-on, and not on a machine', async t => {
  const { addOns, control } = machineListAt(historyFrom(actor(1, 'root/dns', {}, { state: 'paused' })), 9)
  t.strictSame([addOns.map(({ name, state }) => `${name} ${state}`), control], [['dns paused'], []])
})
