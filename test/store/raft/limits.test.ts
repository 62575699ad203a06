// Tests the leader's limits on appends and snapshots, and that it sends no unnecessary messages.

import t from 'tap'
import { assert } from '../../../lib/runtime/std/index.js'
import { type Append, defaultLimits } from '../../../lib/store/raft/index.js'
import { elect, led, ofType, proposeMany } from './led.js'

/** Returns a cluster in which the leader `a` has a snapshot in flight to `c`, which is too far behind to catch up from the log. */
function sendingSnapshot(snapshotTicksMax: number) {
  const made = led(3, { tailEntriesMax: 0, snapshotTicksMax })
  made.crash('c')
  proposeMany(made, 'a', 20)
  made.settle()
  made.compact('a')
  made.restart('c')
  for (let i = 0; i < 30 && ofType(made.network, 'snapshot').length === 0; i++) {
    made.tick('a')
    while (made.network.length > 0 && made.network[0]?.type !== 'snapshot') made.deliver(0)
  }
  assert(ofType(made.network, 'snapshot').length === 1, 'a snapshot is on its way')
  return made
}

t.test('a lost snapshot is sent again after a failure report or a timeout', async t => {
  for (const report of [true, false]) {
    const made = sendingSnapshot(50)
    made.network.length = 0
    if (report) made.act('a', raft => raft.snapshotFailed('c'))
    made.pass(10)
    t.equal(made.member('c').applied, report ? 21 : 1)
    made.pass(60)
    t.equal(made.member('c').applied, 21)
  }
})

t.test('the leader sends no snapshots to a dead follower', async t => {
  const made = led(3, { tailEntriesMax: 0, snapshotTicksMax: 5 })
  made.crash('c')
  made.pass(50)
  proposeMany(made, 'a', 20)
  made.settle()
  made.compact('a')
  let sent = 0
  for (let i = 0; i < 100; i++) {
    made.tick('a')
    made.tick('b')
    sent += ofType(made.network, 'snapshot').length
    made.settle()
  }
  t.equal(sent, 0)
})

t.test('compaction keeps a tail of the log for lagging followers, limited in entries and bytes', async t => {
  for (const [limits, firstIndex] of [
    [{ tailEntriesMax: 15 }, 7],
    [{ tailBytesMax: 10 * (64 + 2) }, 12]
  ] as const) {
    const made = led(3, limits)
    made.crash('c')
    proposeMany(made, 'a', 20)
    made.settle()
    made.compact('a')
    t.equal(made.raft('a').status().firstIndex, firstIndex)
  }
  const made = led(3)
  made.isolate('c')
  proposeMany(made, 'a', 20)
  made.settle()
  made.compact('a')
  made.heal()
  made.pass(10)
  t.equal(made.member('c').applied, 21)
  t.equal(made.member('c').disk.snapshot, null)
})

t.test('a single-member cluster keeps no tail after compaction', async t => {
  const made = led(1)
  proposeMany(made, 'a', 20)
  made.settle()
  made.compact('a')
  t.equal(made.raft('a').status().firstIndex, 22)
})

t.test('compaction cannot go beyond the applied index', async t => {
  const made = led(3)
  t.throws(() => made.raft('a').compact({ ...made.raft('a').snapshotMeta(), index: 2 }), /a snapshot is of what was applied/)
})

t.test('the leader limits the appends in flight, the size of an append, and the uncommitted tail', async t => {
  const made = led(3, { appendBytesMax: 1000, inflightMessagesMax: 7, uncommittedBytesMax: 5000, committedBytesMax: 2000 })
  let accepted = 0
  while (accepted < 1000 && made.propose('a', 'x'.repeat(100))) accepted++
  t.equal(accepted, 50, 'the uncommitted tail is bounded')
  const appends = (to: string): Append[] => ofType(made.network, 'append').filter(message => message.to === to)
  t.equal(appends('b').length, 7, 'the number of appends in flight is bounded')
  t.equal(made.raft('a').status().peers[0]?.inflight, 7)
  made.settle()
  t.equal(made.member('b').applied, 51)
  made.act('a', raft => {
    for (let i = 0; i < 40; i++) raft.propose(new Uint8Array(100))
  })
  t.ok(
    appends('b').every(message => message.entries.length <= 6),
    'the size of an append is bounded'
  )
  t.ok(appends('b').length >= 7)
  made.settle()
  t.equal(made.member('c').applied, 91)
  t.ok(made.propose('a', 'x'.repeat(100_000)), 'a single entry may exceed every limit')
  made.settle()
  t.equal(made.member('c').applied, 92)
})

t.test('the leader limits the bytes in flight to a follower', async t => {
  const made = led(3, { appendBytesMax: 1000, inflightBytesMax: 3000 })
  made.act('a', raft => {
    for (let i = 0; i < 100; i++) raft.propose(new Uint8Array(400))
  })
  t.equal(ofType(made.network, 'append').length, 2 * 4)
  made.settle()
  t.equal(made.member('c').applied, 101)
})

t.test('a batch of proposals takes one append per follower, and the commit notification needs no response', async t => {
  const made = led(3)
  made.act('a', raft => {
    for (let i = 0; i < 20; i++) raft.propose(new Uint8Array(10))
  })
  t.strictSame(
    made.network.map(message => `${message.type} ${message.to}`),
    ['append b', 'append c']
  )
  made.deliver(0)
  made.deliver(0)
  made.deliver(0)
  made.deliver(0)
  t.strictSame(
    made.network.map(message => `${message.type} ${message.to}`),
    ['heartbeat b', 'heartbeat c']
  )
  made.deliver(0)
  made.deliver(0)
  t.equal(made.network.length, 0)
  t.strictSame(
    made.members.map(member => member.applied),
    [21, 21, 21]
  )
})

t.test('the leader finds the start of a long log conflict in a few round trips', async t => {
  const made = led(5)
  for (const id of ['c', 'd', 'e']) for (const old of ['a', 'b']) made.disconnect(old, id)
  proposeMany(made, 'a', 50)
  made.settle()
  for (const id of ['c', 'd', 'e']) made.act(id, raft => raft.peerDown('a'))
  elect(made, 'c')
  proposeMany(made, 'c', 60)
  made.settle()
  made.crash('c')
  for (const id of ['d', 'e']) made.act(id, raft => raft.peerDown('c'))
  made.restart('c')
  elect(made, 'd') // The new leader probes a and b starting from the end of its own log.
  made.heal()
  let rejections = 0
  for (let i = 0; i < 30; i++) {
    for (const id of made.ids) made.tick(id)
    while (made.network.length > 0) {
      const [first] = made.network
      if (first?.type === 'appendResponse' && first.rejected) rejections++
      made.deliver(0)
    }
  }
  t.ok(rejections > 0 && rejections <= 4, `there are one to four rejections (${rejections})`)
  t.equal(made.member('b').applied, 63)
})

t.test('the leader stops sending snapshots to a follower that died during one', async t => {
  const made = sendingSnapshot(5)
  made.crash('c')
  made.pass(2 * defaultLimits.electionTicks)
  let sent = 0
  for (let i = 0; i < 50; i++) {
    made.tick('a')
    sent += ofType(made.network, 'snapshot').length
    made.settle()
  }
  t.equal(sent, 0)
})
