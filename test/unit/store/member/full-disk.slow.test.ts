// Tests store members with full disks: which requests they reject, which member leads, and when they accept writes
// again.

import t from 'tap'
import { store } from '../../../../actors/store.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import { machineOf, type Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import type { StoreMemberProtocol } from '../../../../lib/store/member/index.js'
import type { Message } from '../../../../lib/store/raft/index.js'
import {
  acknowledgeLastAppend,
  FakeDisk,
  MemberHarness,
  peers,
  self,
  startLeader,
  startSingleMember
} from './member-harness.js'

/** A disk reserve that is small enough for a test to use up. */
const smallReserve = { roomBytes: 16 << 10 }
const latestFacts = (harness: MemberHarness): unknown =>
  harness.effects.findLast(effect => effect.kind === 'show')?.facts

// While the disk is full, the member keeps trying to refill its reserve, no matter how much of the reserve remains.
t.test('a member with a full disk serves reads but rejects writes until there is space', async t => {
  const disk = new FakeDisk()
  const harness = startSingleMember(disk, smallReserve)
  disk.full = true
  const ids: number[] = []
  for (let i = 0; i < 40; i++) {
    ids.push(harness.write(`k${i}`, 'x'.repeat(1000)))
    harness.settle()
  }
  harness.settle()
  const acceptedWrites = ids.filter(id => harness.responseTo(id) !== undefined)
  t.ok(
    acceptedWrites.length > 2 && acceptedWrites.length < 20,
    `only the writes that fit the reserve are accepted (${acceptedWrites.length})`
  )
  for (const id of ids.slice(acceptedWrites.length))
    t.hasStrict(harness.failureOf(id), {
      code: 'no space',
      definite: true,
      detail: 'etcdserver: mvcc: database space exceeded'
    })
  t.hasStrict(latestFacts(harness), { role: 'leader', alarms: 'NOSPACE' })
  const listAlarms = (from: MemberHarness): unknown => {
    const id = from.deliver('alarms', { action: 'get' })
    from.settle()
    return from.responseTo(id).alarms
  }
  t.strictSame(listAlarms(harness), [{ member: self, alarm: 'noSpace' }])
  const deactivateId = harness.deliver('alarms', { action: 'deactivate' })
  harness.settle()
  t.strictSame(harness.responseTo(deactivateId).alarms, [])
  t.strictSame(
    listAlarms(harness),
    [{ member: self, alarm: 'noSpace' }],
    'the alarm cannot be cleared while the disk is full'
  )
  t.equal(harness.logs('disk full').length, 1)
  const read = harness.deliver('range', { key: 'k', end: 'l' })
  harness.settle()
  t.equal(harness.responseTo(read).kvs.length, acceptedWrites.length)
  const compaction = harness.deliver('compact', { revision: 3 })
  harness.settle()
  t.strictSame(harness.responseTo(compaction), { revision: 8 }, 'a compaction succeeds on a full disk')
  harness.tick(200)
  t.equal(harness.logs('disk full').length, 1, 'the full disk is only logged once')

  const restarted = startSingleMember(disk, smallReserve, 2)
  const rereadId = restarted.deliver('range', { key: 'k', end: 'l' })
  restarted.settle()
  t.equal(
    restarted.responseTo(rereadId)?.kvs.length,
    acceptedWrites.length,
    'the member restarts on a full disk with all acknowledged writes'
  )
  t.hasStrict(restarted.failureOf(restarted.write('a')), { code: 'no space' })
  disk.full = false
  restarted.tick(60)
  const after = restarted.write('a')
  restarted.settle()
  t.ok(restarted.responseTo(after), 'the member accepts writes once there is space')
  t.notMatch(latestFacts(restarted), { alarms: 'NOSPACE' })
  t.strictSame(listAlarms(restarted), [], 'the alarm ends when the disk has space again')
  t.equal(restarted.logs('disk has space again').length, 1)
})

t.test(
  'a follower with a full disk stops acknowledging entries once its reserve is used up, but still votes',
  async t => {
    const disk = new FakeDisk()
    const harness = new MemberHarness([self, ...peers], disk, smallReserve)
    harness.settle()
    disk.full = true
    const entry = (index: number) => ({ index, term: 1, kind: 'normal', data: new Uint8Array(3000) }) as const
    const append = (index: number): Message => ({
      type: 'append',
      from: peers[0],
      to: self,
      term: 1,
      prevIndex: index - 1,
      prevTerm: index === 1 ? 0 : 1,
      entries: [entry(index)],
      commit: 0
    })
    for (let index = 1; index <= 8; index++) {
      harness.deliverRaft(append(index))
      harness.settle()
    }
    const acknowledged = harness
      .sentRaftMessages()
      .flatMap(message => (message.type === 'appendResponse' && !message.rejected ? [message.index] : []))
    const last = Math.max(...acknowledged)
    t.ok(last >= 1 && last < 8, `only the entries that fit the reserve are acknowledged: ${acknowledged}`)
    const range = harness.deliver('range', { key: 'a' })
    harness.settle()
    t.hasStrict(
      harness.effects.at(-1),
      { kind: 'ask', to: peers[0], type: 'range' },
      'a linearizable read is forwarded to the leader'
    )
    t.ok(harness.reply(peers[0], 'range', { kvs: [], count: 0, more: false, revision: 1 }))
    t.ok(harness.responseTo(range))
    harness.tick(60)
    harness.deliverRaft({ type: 'vote', from: peers[1], to: self, term: 9, campaign: 1, lastIndex: 99, lastTerm: 8 })
    harness.settle()
    t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'voteResponse', granted: true })
    disk.full = false
    harness.tick(60)
    harness.deliverRaft({ ...append(last + 1), term: 9 } as Message)
    harness.settle()
    t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'appendResponse', index: last + 1, rejected: false })
  }
)

t.test('entries that do not fit the disk reserve wait in order until it is refilled', async t => {
  const disk = new FakeDisk()
  const harness = new MemberHarness([self, ...peers], disk, smallReserve)
  harness.settle()
  const entries = [1, 2, 3].map(index => ({ index, term: 1, kind: 'normal', data: new Uint8Array(9_000) }) as const)
  const messages = entries.map(
    (entry): Message => ({
      type: 'append',
      from: peers[0],
      to: self,
      term: 1,
      prevIndex: entry.index - 1,
      prevTerm: entry.index === 1 ? 0 : 1,
      entries: [entry],
      commit: 0
    })
  )
  harness.deliverRaft(...messages)
  harness.settle()
  harness.settle()
  t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'appendResponse', index: 3, rejected: false })
  const singleMember = startSingleMember(undefined, smallReserve)
  const id = singleMember.write('large', 'x'.repeat(1 << 20))
  singleMember.settle()
  singleMember.settle()
  t.ok(singleMember.responseTo(id), 'a write that is larger than the disk reserve succeeds')
})

t.test('a leader with a full disk transfers its leadership to a member that has space', async t => {
  const harness = startLeader(smallReserve)
  harness.disk.full = true
  for (let i = 0; i < 20; i++) harness.write(`k${i}`, 'x'.repeat(2000))
  harness.settle()
  harness.settle()
  t.ok(harness.reply(peers[0], 'hasRoom', false))
  t.ok(harness.reply(peers[1], 'hasRoom', true))
  t.hasStrict(harness.logs('hands over'), [{ to: peers[1] }])
  const other = startLeader(smallReserve)
  other.disk.full = true
  for (let i = 0; i < 20; i++) other.write(`k${i}`, 'x'.repeat(2000))
  other.settle()
  for (const peer of peers) other.reply(peer, 'hasRoom', false)
  other.settle()
  t.strictSame(other.logs('hands over'), [], 'the leader keeps its role if no member has space')
  t.hasStrict(latestFacts(other), { role: 'leader', alarms: 'NOSPACE' })
})

/** Delivers a peer's report of whether its disk is full. */
const reportDiskState = (harness: MemberHarness, from: string, isFull: boolean): void => {
  harness.deliver('roomFound', { isFull }, from, 'tell')
}

t.test('a leader lists full disks as alarms, and rejects writes once a majority has no space', async t => {
  const harness = startLeader()
  /** Lists the alarms. This is a linearizable read, so a peer has to acknowledge the leader's heartbeat. */
  const alarms = (filter: object = {}): any => {
    const id = harness.deliver('alarms', { action: 'get', ...filter })
    harness.settle()
    const heartbeat = harness.sentRaftMessages().findLast(({ type }) => type === 'heartbeat')
    if (heartbeat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat')
    harness.deliverRaft({
      type: 'heartbeatResponse',
      from: peers[0],
      to: self,
      term: heartbeat.term,
      round: heartbeat.round
    })
    harness.settle()
    return harness.responseTo(id).alarms
  }
  const isWriteAccepted = (): boolean => {
    const id = harness.write('a')
    harness.settle()
    const failure = harness.failureOf(id)
    if (failure !== undefined)
      t.hasStrict(failure, { code: 'no space', definite: true, detail: 'etcdserver: mvcc: database space exceeded' })
    else acknowledgeLastAppend(harness)
    return failure === undefined
  }
  t.strictSame(alarms(), [])
  reportDiskState(harness, peers[1], true)
  t.strictSame(alarms(), [{ member: peers[1], alarm: 'noSpace' }])
  t.strictSame(
    [alarms({ alarm: 'corrupt' }), alarms({ member: peers[0] })],
    [[], []],
    'the alarms can be filtered by type and by member'
  )
  t.hasStrict(harness.responseTo(harness.deliver('status', undefined)).alarms, [{ member: peers[1], alarm: 'noSpace' }])
  t.ok(isWriteAccepted(), 'writes succeed while only one of three disks is full')
  reportDiskState(harness, 'control-9/store', true)
  t.ok(isWriteAccepted(), 'a report from a non-member is ignored')
  reportDiskState(harness, peers[0], true)
  t.equal(alarms().length, 2)
  t.notOk(isWriteAccepted())
  const compaction = harness.deliver('compact', { revision: 2 })
  harness.settle()
  t.equal(harness.failureOf(compaction), undefined, 'a compaction is accepted, because followers reserve space for it')
  reportDiskState(harness, peers[0], false)
  t.ok(isWriteAccepted(), 'writes succeed as soon as a majority has space')
  reportDiskState(harness, peers[0], true)
  t.notOk(isWriteAccepted())
  const acknowledgeHeartbeat = (): void => {
    const heartbeat = harness.sentRaftMessages().findLast(({ type }) => type === 'heartbeat')
    if (heartbeat?.type === 'heartbeat')
      harness.deliverRaft({
        type: 'heartbeatResponse',
        from: peers[0],
        to: self,
        term: heartbeat.term,
        round: heartbeat.round
      })
  }
  for (let at = 0; at < 220; at++) {
    harness.tick()
    acknowledgeHeartbeat()
  }
  t.strictSame(alarms(), [], 'a report of a full disk expires unless it is repeated')
  t.ok(isWriteAccepted())
})

t.test('a follower repeatedly reports a full disk to its leader, and reports when it has space again', async t => {
  const harness = new MemberHarness([self, ...peers], new FakeDisk(), smallReserve)
  const sentDiskReports = (): unknown[] =>
    harness.effects.flatMap(effect =>
      effect.kind === 'tell' && effect.type === 'roomFound' ? [[effect.to, effect.body]] : []
    )
  const tickWithHeartbeats = (times: number): void => {
    for (let at = 0; at < times; at++) {
      harness.deliverRaft({ type: 'heartbeat', from: peers[0], to: self, term: 1, commit: 0, round: 1 })
      harness.tick()
    }
  }
  tickWithHeartbeats(50)
  t.strictSame(sentDiskReports(), [], 'a follower with free space sends no report')
  harness.disk.full = true
  const entry = { index: 1, term: 1, kind: 'normal', data: new Uint8Array(9_000) } as const
  harness.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 1,
    prevIndex: 0,
    prevTerm: 0,
    entries: [entry],
    commit: 0
  })
  tickWithHeartbeats(1)
  t.strictSame(sentDiskReports(), [[peers[0], { isFull: true }]], 'a full disk is reported immediately')
  tickWithHeartbeats(130)
  const times = sentDiskReports().length
  t.ok(times >= 3 && times <= 5, `the report is repeated about once a second (${times} times in 3.3 s)`)
  const requestId = harness.deliver('alarms', { action: 'get' })
  t.hasStrict(
    harness.effects.at(-1),
    { kind: 'ask', to: peers[0], type: 'listAlarms' },
    'a request to list the alarms is forwarded to the leader'
  )
  t.ok(harness.reply(peers[0], 'listAlarms', { alarms: [], revision: 1 }))
  t.strictSame(harness.responseTo(requestId), { alarms: [], revision: 1 })
  t.hasStrict(
    harness.failureOf(harness.deliver('listAlarms', {}, peers[1])),
    { code: 'no leader' },
    'a forwarded request is not forwarded again'
  )
  t.hasStrict(
    harness.responseTo(harness.deliver('status', undefined)).alarms,
    [{ member: self, alarm: 'noSpace' }],
    "the follower's status includes its own alarm"
  )
  harness.disk.full = false
  tickWithHeartbeats(60)
  t.strictSame(sentDiskReports().at(-1), [peers[0], { isFull: false }])
  const after = sentDiskReports().length
  tickWithHeartbeats(100)
  t.equal(sentDiskReports().length, after, 'free space is only reported once')
})

t.test('writes are rejected while the disks of all followers are full, and accepted once one has space', async t => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new World({ seed, ports: storePorts })
    const members = ['control-0/store', 'control-1/store', 'control-2/store'] as string[] as Ref<StoreMemberProtocol>[]
    for (const member of members) world.start(member, store, { clusterId: 'c', members, roomBytes: 64 << 10 })
    world.run(2_000)
    const statusOf = (member: Ref<StoreMemberProtocol>) => world.client.call(member, 1_000, 'status')
    const leader = members.find(member => {
      const status = statusOf(member)
      return status.ok && status.value.leader === member
    }) as Ref<StoreMemberProtocol>
    const [follower, other] = members.filter(member => member !== leader) as [
      Ref<StoreMemberProtocol>,
      Ref<StoreMemberProtocol>
    ]
    const put = (key: string) =>
      world.client.call(follower, 5_000, 'txn', {
        compares: [],
        success: [{ type: 'put', key, value: new Uint8Array(2_000) }],
        failure: []
      })
    const alarms = (): unknown => {
      const response = world.client.call(follower, 2_000, 'alarms', { action: 'get' })
      return response.ok
        ? response.value.alarms.map(({ member, alarm }) => `${member} ${alarm}`).sort()
        : response.error
    }
    const setDiskFull = (member: string, full: boolean): void => (world.machine(machineOf(member)).disk.full = full)
    setDiskFull(follower, true)
    for (let at = 0; at < 100; at++)
      if (!put(`a${at}`).ok) return t.fail(`seed ${seed}: one full disk of three stops writes`)
    t.strictSame(alarms(), [`${follower} noSpace`], `seed ${seed}: the full disk is listed as an alarm`)
    setDiskFull(other, true)
    let at = 0
    let outcome = put('b')
    for (; outcome.ok && at < 100; at++) outcome = put(`b${at}`)
    if (outcome.ok) return t.fail(`seed ${seed}: 100 writes succeeded although two disks are full`)
    t.hasStrict(
      outcome.error,
      { code: 'no space', definite: true },
      `seed ${seed}: the rejection after ${at} writes is definite`
    )
    t.strictSame(alarms(), [`${follower} noSpace`, `${other} noSpace`].sort())
    setDiskFull(other, false)
    world.run(world.nowMs + 3_000)
    t.ok(put('c').ok, `seed ${seed}: a write succeeds once a majority has space`)
    t.strictSame(alarms(), [`${follower} noSpace`])
    setDiskFull(follower, false)
    world.run(world.nowMs + 3_000)
    t.strictSame(alarms(), [])
  }
})

// A new leader only learns the commit index by committing its first entry. Half of the emergency part of the disk
// reserve is available for such entries.
t.test('a new leader learns the commit index and reads are served even if all disks are full', async t => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new World({ seed, ports: storePorts })
    const members = ['control-0/store', 'control-1/store', 'control-2/store'] as string[] as Ref<StoreMemberProtocol>[]
    for (const member of members) world.start(member, store, { clusterId: 'c', members, roomBytes: 64 << 10 })
    world.run(2_000)
    const put = (member: Ref<StoreMemberProtocol>, key: string) =>
      world.client.call(member, 5_000, 'txn', {
        compares: [],
        success: [{ type: 'put', key, value: new Uint8Array(2_000) }],
        failure: []
      })
    const [first] = members as [Ref<StoreMemberProtocol>]
    t.ok(put(first, 'a').ok)
    for (const member of members) world.machine(machineOf(member)).disk.full = true
    let acceptedWrites = 0
    while (acceptedWrites < 200 && put(first, `k${acceptedWrites}`).ok) acceptedWrites++
    t.ok(
      acceptedWrites > 0 && acceptedWrites < 200,
      `writes succeed until the reserve is used up (${acceptedWrites} writes)`
    )
    world.run(world.nowMs + 3_000)
    const leader = members.find(member => {
      const status = world.client.call(member, 1_000, 'status')
      return status.ok && status.value.leader === member
    })
    world.killActor(leader as string)
    world.run(world.nowMs + 3_000)
    for (const member of members) {
      if (member === leader) continue
      const read = world.client.call(member, 3_000, 'range', { key: 'a' })
      t.ok(
        read.ok && read.value.count === 1,
        `seed ${seed}: ${member} serves a read: ${read.ok ? '' : read.error.detail}`
      )
    }
  }
})
