// Tests the changes that `kabuki status --watch` prints between two status snapshots.

import t from 'tap'
import { changesBetween } from '../../../bin/format/status-changes.js'

const defaults = { restarts: 0, mailbox: 0, turns: 0, busyMs: 0, state: 'running' }
const actor = (address, facts = {}) => ({
  address,
  actor: address.slice(address.indexOf('/') + 1),
  thread: address,
  ...defaults,
  ...facts
})
const container = address => actor(address, { actor: 'container' })
const machines = (...states) => ['a', 'b', 'c'].map((name, at) => ({ name, state: states[at] ?? 'up', threads: 1 }))
const healthy = {
  machines: machines(),
  actors: [actor('a/store', { term: 1 }), actor('b/store')],
  leaders: { store: 'a/store' },
  cuts: [],
  problems: []
}
const cut = ['a>b', 'b>a']
const isolated = [...cut, 'b>c', 'c>b']

const diskPressure = { subject: 'nodes/b', text: 'Node b: DiskPressure' }
const apiUnavailable = { subject: 'api', text: 'nodes and workloads cannot be checked' }

const cases = [
  [{}, { problems: [diskPressure] }, ['Node b: DiskPressure']],
  [{ problems: [diskPressure] }, {}, ['resolved: Node b: DiskPressure']],
  [{ problems: [diskPressure] }, { problems: [apiUnavailable] }, [apiUnavailable.text]],
  [{}, { machines: machines('up', 'down'), problems: [{ subject: 'b', text: 'b is down' }] }, ['b is down']],
  [{}, {}, []],
  [{}, { machines: machines('down') }, ['a is down']],
  [{ machines: machines('down') }, {}, ['a is running again']],
  // When a machine is paused, its actors are not reported separately.
  [
    {},
    { machines: machines('paused'), actors: [actor('a/store', { state: 'paused' }), actor('b/store')] },
    ['a is paused']
  ],
  [{}, { actors: [actor('a/store'), actor('b/store', { state: 'down' })] }, ['b/store is down']],
  [{}, { actors: [actor('a/store'), actor('b/store', { restarts: 1 })] }, ['b/store restarted']],
  [{ actors: [actor('b/api', { ready: false })] }, { actors: [actor('b/api', { ready: true })] }, ['b/api is ready']],
  [{ actors: [actor('b/api', { state: 'paused' })] }, { actors: [actor('b/api')] }, ['b/api resumed']],
  [{}, { leaders: {} }, ['store has no leader']],
  [
    {},
    { leaders: { store: 'b/store' }, actors: [actor('a/store'), actor('b/store', { term: 2 })] },
    ['b/store is the leader, term 2']
  ],
  [{}, { cuts: cut }, ['a and b are cut off from each other']],
  [{}, { cuts: isolated }, ['b is cut off from all others']],
  [{ cuts: isolated }, {}, ['b can reach the others again']],
  [{ cuts: ['a>x', 'a>y'] }, {}, ['a can reach x and y again']],
  [{ cuts: cut }, {}, ['a and b can reach each other again']],
  [{}, { actors: [...healthy.actors, container('c/x'), container('c/y')] }, ['c runs 2 containers (was 0)']]
]

for (const [before, after, expected] of cases)
  t.test(expected.join(', ') || 'nothing', async t =>
    t.strictSame(changesBetween({ ...healthy, ...before }, { ...healthy, ...after }), expected)
  )
