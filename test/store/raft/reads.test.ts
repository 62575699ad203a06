// Tests ReadIndex reads, which need no log entry, on whole clusters: what they wait for and when they are rejected.

import t from 'tap'
import { defaultLimits } from '../../../lib/store/raft/index.js'
import { elect, led, ofType, win } from './led.js'

t.test('many reads share one heartbeat round and wait for a quorum', async t => {
  const made = led(5)
  made.read('a', ...Array.from({ length: 100 }, (_, context) => context))
  t.equal(made.network.length, 4, 'each follower gets one heartbeat')
  t.strictSame(
    ofType(made.network, 'heartbeat').map(message => message.to),
    ['b', 'c', 'd', 'e']
  )
  made.deliver(0)
  made.deliver(3) // This is the response from b.
  t.equal(made.answers.size, 0, 'two of five members are not a quorum')
  made.settle()
  t.equal(made.answers.size, 100)
})

t.test('a deposed leader serves no reads', async t => {
  const made = led(3)
  made.isolate('a')
  made.act('b', raft => raft.peerDown('a'))
  made.act('c', raft => raft.peerDown('a'))
  elect(made, 'b')
  made.propose('b', 'new')
  made.settle()
  t.equal(made.acknowledged, 3)
  t.ok(made.raft('a').isLeader, 'a does not yet know that it was deposed')
  t.ok(made.read('a', 1))
  made.settle()
  made.heal()
  made.pass(10)
  t.equal(made.answers.get(1), undefined)
  t.ok(made.lost.has(1))
})

t.test('a new leader serves no reads until it has committed an entry of its term', async t => {
  const made = led(3)
  made.propose('a', 'x') // The entry reaches all disks and is committed at a, but the others do not learn of the commit.
  for (const message of ofType(made.network.splice(0), 'append')) made.act(message.to, raft => raft.step(message))
  for (const message of ofType(made.network.splice(0), 'appendResponse')) made.act('a', raft => raft.step(message))
  t.equal(made.acknowledged, 2)
  made.network.length = 0
  made.crash('a')
  for (const id of ['b', 'c']) made.act(id, raft => raft.peerDown('a'))
  win(made, 'b')
  made.read('b', 1)
  t.equal(ofType(made.network, 'heartbeat').length, 0, 'no heartbeat round is started')
  made.settle()
  t.equal(made.answers.get(1), 3)
})

t.test('a follower forwards reads to its leader, and rejects them if it has none', async t => {
  const made = led(3)
  made.read('c', ...Array.from({ length: 50 }, (_, context) => context))
  t.strictSame(
    made.network.map(message => message.type),
    ['readIndex']
  )
  made.settle()
  t.equal(made.answers.size, 50)
  made.isolate('c')
  t.ok(made.read('c', 99))
  made.pass(defaultLimits.electionTicks)
  t.ok(made.lost.has(99), 'a read without a response within an election timeout is reported as lost')
  made.pass(defaultLimits.electionTicks)
  t.notOk(made.read('c', 100), 'a member without a leader rejects reads')
})

t.test('a read response from before a restart does not complete a new read', async t => {
  const made = led(3)
  made.read('c', 1)
  while (ofType(made.network, 'readIndexResponse').length === 0) made.deliver(0)
  const stale = ofType(made.network.splice(0), 'readIndexResponse')
  made.crash('c')
  made.propose('a', 'newer')
  made.settle()
  made.restart('c')
  made.pass(5)
  made.read('c', 2)
  made.network.unshift(...stale)
  made.deliver(0)
  t.equal(made.answers.get(2), undefined)
  made.settle()
  t.equal(made.answers.get(2), 2)
})

t.test('the number of pending reads is bounded', async t => {
  const made = led(3, { readsMax: 3 })
  made.isolate('a')
  t.strictSame(
    [1, 2, 3, 4].map(context => made.read('a', context)),
    [true, true, true, false]
  )
})

t.test('heartbeat responses from an earlier round do not confirm a later read', async t => {
  const made = led(3)
  made.tick('a', defaultLimits.heartbeatTicks)
  while (ofType(made.network, 'heartbeatResponse').length < 2) made.deliver(0)
  const stale = made.network.splice(0)
  made.isolate('a')
  for (const id of ['b', 'c']) made.act(id, raft => raft.peerDown('a'))
  elect(made, 'b')
  made.propose('b', 'new')
  made.settle()
  made.read('a', 1)
  for (const message of stale) made.act('a', raft => raft.step(message))
  t.equal(made.answers.get(1), undefined)
})
