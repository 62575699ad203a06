// Tests the sentences of the story, with small histories.

import t from 'tap'
import { withoutRepeatedFaults } from '../../../../../lib/observability/history/cluster/index.js'
import { storyOf } from '../../../../../lib/observability/history/story/index.js'
import { historyFrom, object, second, stored } from '../trace-record-builders.js'
import { action, component, decision, election, entry, fault, write } from './entries.js'

const web = 'Deployment.apps/default/web'
const scheduler = 'Lease.coordination.k8s.io/kube-system/kube-scheduler'
const byKill = [{ type: 'fault', id: 'kill-1' }]
const exitOf = address => ({ causes: [{ type: 'exit', address, withinMs: 5_000 }] })
const pod = (atUs, name, changes, state, more) =>
  write(atUs, `Pod/default/${name}`, changes, { owner: 'StatefulSet/db', node: 'w', ...state }, more)
const deed = (atUs, name, text) => ({ what: 'deed', atUs, deed: name, text, targets: [], isHarm: name === 'kill' })
const textsOf = history => storyOf(history).map(({ text, after }) => (after === '' ? text : `${text} · ${after}`))

const load = 'it got 140 calls a second and can serve 100'
const aboutPod = (atUs, actor, name, action, reason) =>
  entry(atUs, `w/${actor}`, {
    type: 'decision',
    id: `${atUs}`,
    object: `Pod/${name}`,
    action,
    why: { reason, causes: [] }
  })

const cases = {
  'replicas that are overloaded together share a sentence, and a restart by a probe that timed out is told': [
    [
      ...['default/web-a', 'default/web-b', 'shop/db-0'].map((name, index) =>
        aboutPod(second + index, 'shim', name, 'of {} became overloaded', load)
      ),
      aboutPod(
        5 * second,
        'kubelet',
        'default/web-a',
        'killed the container web of {}',
        `its liveness probe had timed out once, because ${load}`
      ),
      aboutPod(6 * second, 'shim', 'default/web-b', 'of {} was no longer overloaded', 'it had worked its queue off')
    ],
    [
      `2 pods are overloaded, such as web-b: ${load}`,
      `pod shop/db-0 is overloaded: ${load}`,
      `w's kubelet restarts pod web-a: its liveness probe had timed out once, because ${load}`,
      'pod web-b is no longer overloaded'
    ]
  ],
  'the states of actors and objects make no sentence': [
    [
      { what: 'actor', atUs: 1, address: 'a/store', actor: 'store', state: 'running', facts: { role: 'leader' } },
      stored(2, 1, object('Node', 'w'))
    ],
    []
  ],
  'a killed leader is followed by an election and a restart': [
    [
      ...['a', 'b', 'c'].map(machine => component(1, `${machine}/store`, 'started')),
      election(2, 'a/store', 1),
      fault(second, 'You cut the power of a', 'down', ['a'], { leaders: ['a/scheduler', 'a/store'] }),
      ...['b', 'c'].map(machine => component(second + 1000, `${machine}/store`, 'lost leader', { causes: byKill })),
      election(second + 6000, 'c/store', 2, byKill),
      component(2 * second, 'a/store', 'exited', { reason: 'power lost', ...exitOf('a/store') }),
      ...['a/store', 'a/scheduler'].map(address => component(3 * second, address, 'restarted', exitOf(address)))
    ],
    [
      '3 stores start',
      "a's store becomes leader in term 1",
      'You cut the power of a, whose store is the leader',
      '2 stores lose their leader · 1 ms after a died',
      "c's store becomes leader in term 2 · 6 ms after its predecessor died",
      'a restarts store and scheduler · 2 s after it died'
    ]
  ],
  'an election is not dated from a fault that the record does not give as its cause': [
    [fault(1, 'You kill a/store', 'down', ['a/store']), election(second, 'b/store', 2)],
    ["You kill a's store", "b's store becomes leader in term 2"]
  ],
  'an exit that no fault caused has its reason': [
    [component(1, 'a/store', 'exited', { reason: 'out of memory', ...exitOf('a/store') })],
    ["a's store exits: out of memory"]
  ],
  'a Lease passes from a leader that is cut off to its standby': [
    [
      write(1, scheduler, ['created'], { holder: 'a_1' }, { from: 'a/scheduler' }),
      fault(second, 'You cut a off', 'cut', ['a>b', 'b>a', 'a>c', 'c>a']),
      decision(11 * second, 'a/scheduler', scheduler, 'gave up {} and exited', byKill),
      component(11 * second, 'a/scheduler', 'exited', { reason: 'leadership lost: too late' }),
      write(16 * second, scheduler, ['holder'], { holder: 'b_1' }, { from: 'b/scheduler', why: { causes: byKill } })
    ],
    [
      "a's scheduler becomes leader",
      'You cut a off',
      "a's scheduler loses its leadership and exits · 10 s after it was cut off",
      "b's scheduler becomes leader · 15 s after its predecessor was cut off"
    ]
  ],
  'the holders of other Leases are told, except for heartbeats': [
    [
      write(1, 'Lease.coordination.k8s.io/default/operator', ['created'], { holder: 'one' }),
      write(2, 'Lease.coordination.k8s.io/default/operator', ['holder'], {}),
      write(3, 'Lease.coordination.k8s.io/kube-node-lease/w', ['created'], { holder: 'w' })
    ],
    ['one takes the Lease default/operator', 'Nobody holds the Lease default/operator']
  ],
  'a lost node costs a Deployment its pods': [
    [
      write(1, 'Node//w', ['created'], { Ready: 'True' }),
      write(1000, web, ['created'], { replicas: '2', readyPods: '0' }),
      write(41_000, web, ['readyPods', 'settled'], { replicas: '2', readyPods: '2', settled: 'true' }),
      fault(second, 'You kill w', 'down', ['w']),
      write(41 * second, 'Node//w', ['Ready'], { Ready: 'Unknown' }, { why: { causes: byKill } }),
      write(41 * second, web, ['readyPods', 'settled'], { replicas: '2', readyPods: '1' }, { why: { causes: byKill } }),
      write(41 * second + 1, web, ['readyPods'], { replicas: '2', readyPods: '0' }),
      write(91 * second, web, ['readyPods', 'settled'], { replicas: '2', readyPods: '2', settled: 'true' })
    ],
    [
      'w joins',
      'Deployment web requests 2 pods',
      'web has all 2 pods ready · 40 ms after it was created',
      'You kill w',
      'w is NotReady · 40 s after it died',
      'web has 0 of 2 pods ready',
      'web has all 2 pods ready again · 1 min 30 s after w died'
    ]
  ],
  'only an eviction is told as one': [
    [
      pod(1, 'db-0', ['terminating'], { terminating: 'true' }, { from: 'a/statefulset-controller' }),
      pod(2, 'db-1', ['terminating'], { terminating: 'true' }, { from: 'a/taint-eviction-controller' }),
      pod(3, 'db-2', ['terminating'], { terminating: 'true' }, { subresource: 'eviction' })
    ],
    ['1 pod of db is deleted', '2 pods on w are evicted']
  ],
  'a pod is told to fail when it begins to': [
    [
      ...['db-0', 'db-1'].map(name => pod(1, name, ['problem'], { problem: 'Unschedulable' })),
      pod(2, 'db-2', ['problem'], { problem: 'exited with 1' }),
      pod(3, 'db-2', ['problem'], { problem: 'CrashLoopBackOff' })
    ],
    ['2 pods of db do not fit on any node', 'A pod of db fails: exited with 1']
  ],
  'standalone pods share their sentences': [
    [
      ...['a', 'b'].map(name => write(1000, `Pod/default/${name}`, ['created'], {})),
      write(2000, 'Pod/default/a', ['Ready'], { Ready: 'False' }),
      write(3000, 'Pod/default/a', ['Ready'], { Ready: 'True' }),
      write(4000, 'Pod/default/a', ['Ready'], { Ready: 'False' })
    ],
    ['a and b are created', 'Pod a is ready · 2 ms after it was created', 'Pod a is not ready']
  ],
  'an action that fails is shown as failed, at the time at which it began': [
    [
      action(1, 'You scale web'),
      election(second, 'a/store', 1),
      action(9 * second, 'You scale web', { failure: 'No quorum.' })
    ],
    ['You scale web, but that fails · No quorum.', "a's store becomes leader in term 1"]
  ],
  'the end of a fault is told if its time was up, because a heal has its own sentence': [
    [
      ...[1, 3].map(number => fault(number * second, 'You pause <b>', 'paused', ['<b>'])),
      fault(2 * second, '', 'paused', [], { phase: 'ended' }),
      fault(5 * second, '', 'paused', [], { phase: 'ended', isExpired: true })
    ],
    ['You pause <b>', 'You pause <b>', 'The fault kill-1 ends · 2 s after it began']
  ],
  'a trace of an earlier release has each of its actions once': [
    withoutRepeatedFaults([
      deed(1, 'kill', 'You kill a'),
      fault(2, 'You kill a', 'down', ['a']),
      deed(3, 'heal', 'You heal')
    ]),
    ['You kill a', 'You heal']
  ],
  'a violated guarantee is reported': [
    [{ what: 'verdict', atUs: 5, guarantee: 'a read sees what was written', excerpt: '' }],
    ['Violation: a read sees what was written']
  ],
  'durations are those of the cluster’s clock, and an advance keeps sentences apart': [
    [
      ...[0, 0, 49_000, 7_300_000].map((aheadMs, at) => ({
        what: 'clock',
        atUs: at * 1000,
        clusterMs: at + aheadMs,
        scale: 1
      })),
      fault(1000, 'You kill x and y', 'down', ['x', 'y']),
      ...['x', 'y'].map((name, at) =>
        write(2000 + at * 1000, `Node//${name}`, ['Ready'], {}, { why: { causes: byKill } })
      )
    ],
    ['You kill x and y', 'x is NotReady · 49 s after it died', 'y is NotReady · 2 h 2 min after it died']
  ]
}

for (const [name, [records, expected]] of Object.entries(cases))
  t.test(name, async t => t.strictSame(textsOf(historyFrom(records)), expected))

t.test('a story follows its history when that grows and when it is truncated', async t => {
  const [records, expected] = cases['a lost node costs a Deployment its pods']
  const history = historyFrom([])
  for (const record of records) {
    history.add([record])
    storyOf(history)
  }
  t.strictSame(textsOf(history), expected)
  history.truncate(second)
  t.strictSame(textsOf(history), expected.slice(0, 4))
})

t.test('a story reaches back further than the state', async t => {
  const history = historyFrom([fault(1, 'You kill a', 'down', ['a']), { what: 'snapshot', atUs: second }])
  t.equal(history.sinceUs, second)
  t.strictSame(textsOf(history), ['You kill a'])
})
