// Tests the sentences of the dashboard's event feed (the story), using small handwritten histories and a simulated
// cluster.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { problemsAt, Story } from '../../../../../lib/observability/history/story/index.js'
import { Playground } from '../../../../../lib/tools/dashboard/playground/index.js'
import { playgroundActors, webManifest } from '../../../tools/dashboard/playground/fixture-cluster.js'

const second = 1_000_000

const actor = (atUs, address, overrides = {}) => {
  const kind = address.split('/')[1]
  return {
    what: 'actor',
    atUs,
    address,
    actor: kind,
    thread: address,
    state: 'running',
    reason: '',
    facts: {},
    ...overrides
  }
}
const store = (atUs, machine, role, term, leader, overrides = {}) =>
  actor(atUs, `${machine}/store`, { facts: { role, term, leader }, ...overrides })
const action = (atUs, name, text, targets, isHarm = true) => ({ what: 'deed', atUs, deed: name, text, targets, isHarm })
const network = (atUs, cuts) => ({ what: 'network', atUs, cuts, slowMs: {} })
const writeResponse = atUs => ({
  what: 'message',
  atUs,
  sentUs: atUs - 1,
  id: atUs,
  cause: 0,
  from: 'c/store',
  to: 'a/apiserver',
  kind: 'answer',
  type: '',
  text: 'succeeded true, revision 2'
})
const object = (atUs, key, kind, fields) => ({
  what: 'object',
  atUs,
  revision: atUs,
  key,
  object: { apiVersion: 'v1', kind, ...fields, metadata: { name: key.split('/').at(-1), ...fields.metadata } }
})
const node = (atUs, name, isReady) =>
  object(atUs, `minions/${name}`, 'Node', {
    status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }] }
  })
const deployment = (atUs, replicas, ready, generation = 1) =>
  object(atUs, 'deployments/default/web', 'Deployment', {
    metadata: { generation },
    spec: { replicas },
    status: { observedGeneration: generation, replicas: ready, updatedReplicas: ready, readyReplicas: ready }
  })
const candidate = (atUs, address, leader, overrides = {}) => actor(atUs, address, { facts: { leader }, ...overrides })
const lostLeadership = { state: 'down', reason: 'leadership lost: the lease was not renewed in time' }
const lease = (atUs, namespace, name, holderIdentity) =>
  object(atUs, `leases/${namespace}/${name}`, 'Lease', { metadata: { namespace }, spec: { holderIdentity } })
const bothDirections = (machine, others) => others.flatMap(other => [`${machine}>${other}`, `${other}>${machine}`])

const stores = [
  store(1, 'a', 'leader', 1, 'a/store'),
  store(2, 'b', 'follower', 1, 'a/store'),
  store(3, 'c', 'follower', 1, 'a/store'),
  writeResponse(10)
]
const startupSentences = ['3 stores start', "a's store becomes leader in term 1", 'The store accepts its first write']

function storyOf(records, truncatedUs) {
  const history = new ClusterHistory()
  const story = new Story(history)
  for (const record of records) {
    history.add([record])
    story.add([record])
  }
  if (truncatedUs !== undefined) {
    history.truncate(truncatedUs)
    story.truncate(truncatedUs)
  }
  return story.sentences().map(({ text, after }) => (after === '' ? text : `${text} · ${after}`))
}

const cases = {
  'an empty history has no sentences': [[], []],
  'the story reports a leader that steps down without a majority': [
    [...stores, store(second, 'a', 'follower', 1, ''), store(second + 200_000, 'b', 'leader', 2, 'b/store')],
    [
      ...startupSentences,
      "a's store steps down as leader",
      "b's store becomes leader in term 2 · 200 ms after its predecessor stepped down"
    ]
  ],
  'the story reports a leader that is replaced after going silent': [
    [...stores, store(second, 'b', 'follower', 1, ''), store(second + 200_000, 'b', 'leader', 2, 'b/store')],
    [
      ...startupSentences,
      "b's store loses its leader",
      "b's store becomes leader in term 2 · 200 ms after its predecessor went silent",
      "a's store is no longer the leader, but does not know it yet"
    ]
  ],
  'the story reports a store that hands its leadership over': [
    [...stores, store(second, 'a', 'follower', 2, 'b/store'), store(second + 1_000, 'b', 'leader', 2, 'b/store')],
    [
      ...startupSentences,
      "a's store steps down as leader",
      "b's store becomes leader in term 2 · 1 ms after its predecessor stepped down"
    ]
  ],
  'the story reports each component that loses its leadership, however that happens': [
    [
      candidate(1, 'a/scheduler', true),
      candidate(2, 'a/controller-manager', true),
      action(second, 'kill', 'You kill a', ['a']),
      candidate(second, 'a/scheduler', true, { state: 'down' }),
      candidate(second, 'a/controller-manager', true, { state: 'down' }),
      candidate(5 * second, 'b/controller-manager', true),
      candidate(9 * second, 'b/controller-manager', false)
    ],
    [
      "a's scheduler becomes leader",
      "a's controller-manager becomes leader",
      'You kill a',
      "a's scheduler and controller-manager are no longer the leaders",
      "b's controller-manager becomes leader · 4 s after its predecessor died",
      "b's controller-manager steps down as leader"
    ]
  ],
  'leaders that exit together because they cannot renew their Leases are reported as losing their leadership': [
    [
      ...['a/scheduler', 'a/controller-manager'].map(address => candidate(1, address, true)),
      ...['a/scheduler', 'a/controller-manager'].map(address => candidate(second, address, true, lostLeadership))
    ],
    [
      "a's scheduler becomes leader",
      "a's controller-manager becomes leader",
      "a's scheduler and controller-manager lose their leadership and exit"
    ]
  ],
  'the story reports each change of the holder of a Lease, except for heartbeats and for components that report it themselves':
    [
      [
        candidate(1, 'a/scheduler', false),
        ...['one', 'one', 'two', '', 'one'].map((holder, index) => lease(10 + index, 'default', 'operator', holder)),
        { ...lease(20, 'default', 'operator', ''), object: null },
        ...['a/scheduler_1', 'b/scheduler'].map((holder, index) =>
          lease(30 + index, 'kube-system', 'kube-scheduler', holder)
        ),
        ...['w', ''].map((holder, index) => lease(40 + index, 'kube-node-lease', 'w', holder))
      ],
      [
        'one loses the Lease default/operator to two',
        'two no longer holds the Lease default/operator',
        'one takes the Lease default/operator',
        'one no longer holds the Lease default/operator'
      ]
    ],
  'the story reports the startup of the store': [stores, startupSentences],
  'the story reports the death and restart of a user’s controller, but not its removal': [
    [
      actor(1, 'controller-x/reconciler'),
      actor(second, 'controller-x/reconciler', { state: 'down', reason: 'killed' }),
      actor(2 * second, 'controller-x/reconciler'),
      actor(3 * second, 'controller-x/reconciler', { state: 'down', reason: 'it was removed from the cluster' })
    ],
    ["controller-x's reconciler dies: killed", "controller-x's reconciler is running again · 1 s after it died"]
  ],
  'the leader loses its power': [
    [
      ...stores,
      action(1000, 'kill', 'You cut the power of a', ['a']),
      store(1000, 'a', 'leader', 1, 'a/store', { state: 'down', reason: 'power lost' }),
      store(2000, 'b', 'follower', 1, ''),
      store(2100, 'c', 'follower', 1, ''),
      store(7000, 'c', 'leader', 2, 'c/store'),
      writeResponse(10_000),
      writeResponse(11_000),
      store(second, 'a', 'follower', 2, 'c/store')
    ],
    [
      ...startupSentences,
      'You cut the power of a, whose store is the leader',
      '2 stores lose their leader · 1 ms after it died',
      "c's store becomes leader in term 2 · 6 ms after its predecessor died",
      'The store accepts writes again · 9 ms after its leader died',
      "a's store is running again · 999 ms after it died",
      'Everything is healthy again · after 999 ms'
    ]
  ],
  'a pause without consequences adds only the two actions': [
    [
      ...stores,
      action(1000, 'pauseActor', 'b/store is paused', ['b/store']),
      store(1000, 'b', 'follower', 1, 'a/store', { state: 'paused' }),
      action(2000, 'resumeActor', 'b/store goes on', ['b/store'], false),
      store(2000, 'b', 'follower', 1, 'a/store')
    ],
    [...startupSentences, "b's store is paused", "b's store goes on"]
  ],
  'a crash without a user action is reported with its reason': [
    [...stores, store(1000, 'b', 'follower', 1, 'a/store', { state: 'down', reason: 'out of memory' })],
    [...startupSentences, "b's store dies: out of memory"]
  ],
  'the story reports the creation and scaling of a Deployment': [
    [
      deployment(1000, 3, 0),
      deployment(2000, 3, 1),
      deployment(41_000, 3, 3),
      deployment(50_000, 2, 3, 2),
      deployment(52_000, 2, 2, 2)
    ],
    [
      'Deployment web requests 3 pods',
      'web has all 3 pods ready · 40 ms after it was created',
      'web is scaled from 3 to 2 pods',
      'web has all 2 pods ready · 2 ms after it was scaled'
    ]
  ],
  'changes of standalone pods are combined into shared sentences': [
    [1000, 2000, 3000 + 2 * second].flatMap((atUs, turn) =>
      ['a', 'b'].map(name =>
        object(atUs, `pods/default/${name}`, 'Pod', {
          spec: { nodeName: 'w' },
          status: { phase: 'Running', conditions: [{ type: 'Ready', status: turn === 1 ? 'True' : 'False' }] }
        })
      )
    ),
    ['a and b are requested', 'Pod b is ready · 1 ms after it was created', 'a and b are not ready']
  ],
  'the story reports a lost worker and its effect on a Deployment': [
    [
      actor(1, 'w/kubelet'),
      node(2, 'w', true),
      deployment(3, 2, 0),
      deployment(4, 2, 2),
      action(second, 'kill', 'You cut the power of w', ['w']),
      actor(second, 'w/kubelet', { state: 'down', reason: 'power lost' }),
      node(41 * second, 'w', false),
      deployment(41 * second, 2, 1),
      deployment(41 * second + 1, 2, 0),
      deployment(90 * second, 2, 2)
    ],
    [
      "w's kubelet starts",
      'w joins',
      'Deployment web requests 2 pods',
      'web has all 2 pods ready · 1 µs after it was created',
      'You cut the power of w',
      'w is NotReady · 40 s after it died',
      'web has 0 of 2 pods ready',
      'web has all 2 pods ready again · 49 s after it lost a pod'
    ]
  ],
  'simultaneous one-way cuts are reported as one partition': [
    [
      ...stores,
      ...bothDirections('a', ['b', 'c']).flatMap((link, at, links) => [
        action(1000, 'cutWay', link.replace('>', ' can no longer reach '), [link[0]]),
        network(1000, links.slice(0, at + 1))
      ]),
      network(2000, [])
    ],
    [...startupSentences, 'a is cut off from all others', 'All machines can reach each other again']
  ],
  'an election is attributed to the partition between the leader and the other members': [
    [
      ...stores,
      actor(20, 'w/kubelet'),
      action(1000, 'cut', 'You cut the link between a and b', ['a', 'b']),
      network(1000, bothDirections('a', ['b'])),
      network(2000, bothDirections('a', ['b', 'c'])),
      store(302_000, 'b', 'leader', 2, 'b/store')
    ],
    [
      ...startupSentences,
      "w's kubelet starts",
      'You cut the link between a, whose store is the leader, and b',
      "b's store becomes leader in term 2 · 300 ms after its predecessor was cut off",
      "a's store is no longer the leader, but does not know it yet"
    ]
  ],
  'an action that is recorded after its effects is reported only once': [
    [
      ...stores,
      store(1000, 'a', 'leader', 1, 'a/store', { state: 'down', reason: 'killed' }),
      action(31_000, 'kill', 'You kill a/store', ['a/store']),
      network(second, ['a>b', 'b>a']),
      action(second + 9000, 'cut', 'You cut the link between a and b', ['a', 'b'])
    ],
    [...startupSentences, "You kill a's store, which is the leader", 'You cut the link between a and b']
  ],
  'two actions in quick succession are reported separately': [
    [
      ...stores,
      action(1000, 'crashActor', 'b/store is killed', ['b/store']),
      store(1000, 'b', 'follower', 1, 'a/store', { state: 'down', reason: 'killed' }),
      store(20_000, 'b', 'follower', 1, 'a/store'),
      action(100_000, 'pauseActor', 'b/store is paused', ['b/store'])
    ],
    [
      ...startupSentences,
      "b's store is killed",
      "b's store is running again · 19 ms after it died",
      "b's store is paused"
    ]
  ],
  'actors that died together restart in one sentence, and others in their own': [
    [
      ...['a/apiserver', 'a/kubelet'].map(address => actor(1, address)),
      action(second, 'crashMachine', 'a crashes', ['a']),
      ...['a/apiserver', 'a/kubelet'].map(address => actor(second, address, { state: 'down' })),
      ...['a/apiserver', 'a/kubelet'].map(address => actor(2 * second, address)),
      action(2.5 * second, 'crashActor', 'a/kubelet is killed', ['a/kubelet']),
      actor(2.5 * second, 'a/kubelet', { state: 'down' }),
      actor(2.6 * second, 'a/kubelet')
    ],
    [
      "a's apiserver starts",
      "a's kubelet starts",
      'a crashes',
      'a is running apiserver and kubelet again · 1 s after it died',
      "a's kubelet is killed",
      "a's kubelet is running again · 100 ms after it died"
    ]
  ],
  'a write long after startup is not reported as the first write': [
    [...stores.slice(0, 3), deployment(1000, 0, 0), writeResponse(14 * second)],
    [...startupSentences.slice(0, 2), 'Deployment web requests 0 pods']
  ],
  'similar simultaneous actions are merged into one sentence': [
    ['a', 'b', 'c'].map(name => action(5, 'fullDisk', `the disk of ${name} is full`, [name])),
    ['The disk of c is full, and 2 more like it']
  ],
  'a violated guarantee is reported': [
    [{ what: 'verdict', atUs: 5, guarantee: 'a read sees what was written', excerpt: '' }],
    ['Violation: a read sees what was written']
  ],
  'user-provided text is left unchanged': [
    [action(5, 'kill', 'You kill <b>x</b>', ['<b>x</b>'])],
    ['You kill <b>x</b>']
  ]
}

for (const [name, [records, expected]] of Object.entries(cases))
  t.test(name, async t => t.strictSame(storyOf(records), expected))

t.test('truncating the event feed at a given time removes later entries', async t => {
  const [records] = cases['the leader loses its power']
  t.strictSame(storyOf(records, 500), startupSentences)
  t.equal(storyOf(records, 7000).at(-1), "c's store becomes leader in term 2 · 6 ms after its predecessor died")
})

t.test('the event feed of a simulated cluster reports an election, a Deployment and a lost node in order', async t => {
  const history = new ClusterHistory()
  const story = new Story(history)
  const record = traceRecord => {
    history.add([traceRecord])
    story.add([traceRecord])
  }
  const script = [
    { atUs: 2 * second, deed: { action: 'apply', text: webManifest } },
    { atUs: 5 * second, deed: { action: 'kill', targets: ['control-0'], power: true } },
    { atUs: 25 * second, deed: { action: 'kill', targets: ['worker-1'], stayDown: true } },
    { atUs: 90 * second, deed: { action: 'resume', targets: ['worker-1'] } }
  ]
  new Playground({ cast: playgroundActors, seed: 7, script, record }).run(100 * second)
  const texts = story.sentences().map(({ text, after }) => `${text} ${after}`)
  // The machine's return races with the election, so it has no place in the order.
  t.ok(texts.some(text => /^control-0 .*again .* after it died/.test(text)))
  const expected = [
    /^3 stores start/,
    /store becomes leader in term 1/,
    /^You apply objects/,
    /^Deployment web requests 4 pods/,
    /^web has all 4 pods ready [\d.]+ m?s after it was created/,
    /^You cut the power of control-0/,
    // The term may be above 2, because the vote can split.
    /becomes leader in term [2-9] .* m?s after its predecessor died/,
    /^The store accepts writes again/,
    /^You kill worker-1/,
    /^worker-1 is NotReady .* after it died/,
    /^web has \d of 4 pods ready/,
    /^You resume worker-1/,
    /^worker-1 is Ready again/,
    /^Everything is healthy again/
  ]
  let from = 0
  for (const sentence of expected) {
    const at = texts.findIndex((text, index) => index >= from && sentence.test(text))
    t.ok(at >= 0, `the story has ${sentence} in the expected order`, { texts })
    from = Math.max(from, at)
  }
  t.ok(texts.length < 40, 'the story has fewer than 40 sentences')
})

t.test('the event feed does not report recovery while a problem remains', async t => {
  const history = new ClusterHistory()
  const story = new Story(history)
  const record = traceRecord => {
    history.add([traceRecord])
    story.add([traceRecord])
  }
  const script = [
    {
      atUs: 2 * second,
      deed: {
        action: 'apply',
        text: webManifest.replace('containers:', 'nodeSelector: {some: where}\n      containers:')
      }
    },
    { atUs: 3 * second, deed: { action: 'kill', targets: ['control-0/store'] } },
    { atUs: 6 * second, deed: { action: 'remove', key: 'deployments/default/web' } }
  ]
  const playground = new Playground({ cast: playgroundActors, seed: 7, script, record })
  const recoveryTimesUs = () =>
    story.sentences().flatMap(({ text, atUs }) => (text.startsWith('Everything is') ? [atUs] : []))
  playground.run(5.9 * second)
  t.match(problemsAt(history, 5.9 * second)[0].text, /^Deployment default\/web: Pod web-\S+ has no node$/)
  t.strictSame(recoveryTimesUs(), [])
  playground.run(12 * second)
  const [atUs] = recoveryTimesUs()
  t.ok(atUs > 6 * second)
  t.strictSame(problemsAt(history, atUs), [])
})

t.test('sentences have the durations of the cluster’s clock, and an advance keeps events apart', async t => {
  const clock = (atUs, aheadMs) => ({ what: 'clock', atUs, clusterMs: atUs / 1000 + aheadMs, scale: 1 })
  const sentences = storyOf([
    clock(0, 0),
    ...['x', 'y'].flatMap(name => [actor(1, `${name}/kubelet`), node(2, name, true)]),
    ...['x', 'y'].map(name => actor(second, `${name}/kubelet`, { state: 'down', reason: 'killed' })),
    clock(2 * second, 49_000),
    node(2 * second, 'x', false),
    clock(3 * second, 7_300_000),
    node(3 * second, 'y', false)
  ])
  t.strictSame(sentences.slice(-2), ['x is NotReady · 50 s after it died', 'y is NotReady · 2 h 2 min after it died'])
})
