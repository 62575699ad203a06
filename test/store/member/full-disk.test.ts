// Tests store members with full disks: which requests they reject, which member leads, and when they accept writes again.

import t from 'tap'
import { store } from '../../../actors/store.js'
import { storePorts } from '../../../lib/io/simulated/index.js'
import { machineOf, type Ref } from '../../../lib/runtime/actor/index.js'
import { inject, World } from '../../../lib/runtime/sim/index.js'
import type { StoreMemberProtocol } from '../../../lib/store/member/index.js'
import type { Message } from '../../../lib/store/raft/index.js'
import { acknowledge, alone, Bench, BenchDisk, leading, peers, self } from './bench.js'

/** A disk reserve that is small enough for a test to use up. */
const small = { roomBytes: 16 << 10 }
const facts = (bench: Bench): unknown => bench.effects.findLast(effect => effect.kind === 'show')?.facts

// While the disk is full, the member keeps trying to refill its reserve, no matter how much of the reserve remains.
t.test('a member with a full disk rejects writes definitely, serves reads, and accepts writes again once there is space', async t => {
  const disk = new BenchDisk()
  const bench = alone(disk, small)
  disk.full = true
  const ids: number[] = []
  for (let i = 0; i < 40; i++) {
    ids.push(bench.write(`k${i}`, 'x'.repeat(1000)))
    bench.settle()
  }
  bench.settle()
  const taken = ids.filter(id => bench.answer(id) !== undefined)
  t.ok(taken.length > 2 && taken.length < 20, `only the writes that fit the reserve are accepted (${taken.length})`)
  for (const id of ids.slice(taken.length))
    t.hasStrict(bench.failure(id), { code: 'no space', definite: true, detail: 'etcdserver: mvcc: database space exceeded' })
  t.hasStrict(facts(bench), { role: 'leader', alarms: 'NOSPACE' })
  const listed = (from: Bench): unknown => {
    const id = from.put('alarms', { action: 'get' })
    from.settle()
    return from.answer(id).alarms
  }
  t.strictSame(listed(bench), [{ member: self, alarm: 'noSpace' }])
  const lowered = bench.put('alarms', { action: 'deactivate' })
  bench.settle()
  t.strictSame(bench.answer(lowered).alarms, [])
  t.strictSame(listed(bench), [{ member: self, alarm: 'noSpace' }], 'the alarm cannot be cleared while the disk is full')
  t.equal(bench.logs('disk full').length, 1)
  const read = bench.put('range', { key: 'k', end: 'l' })
  bench.settle()
  t.equal(bench.answer(read).kvs.length, taken.length)
  const compaction = bench.put('compact', { revision: 3 })
  bench.settle()
  t.strictSame(bench.answer(compaction), { revision: 8 }, 'a compaction succeeds on a full disk')
  bench.tick(200)
  t.equal(bench.logs('disk full').length, 1, 'the full disk is only logged once')

  const second = alone(disk, small, 2)
  const again = second.put('range', { key: 'k', end: 'l' })
  second.settle()
  t.equal(second.answer(again)?.kvs.length, taken.length, 'the member restarts on a full disk with all acknowledged writes')
  t.hasStrict(second.failure(second.write('a')), { code: 'no space' })
  disk.full = false
  second.tick(60)
  const after = second.write('a')
  second.settle()
  t.ok(second.answer(after), 'the member accepts writes once there is space')
  t.notMatch(facts(second), { alarms: 'NOSPACE' })
  t.strictSame(listed(second), [], 'the alarm ends when the disk has space again')
  t.equal(second.logs('disk has space again').length, 1)
})

t.test('a follower with a full disk neither accepts nor acknowledges entries, but still votes', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk, small)
  bench.settle()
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
    bench.raft(append(index))
    bench.settle()
  }
  const acknowledged = bench.messages().flatMap(message => (message.type === 'appendResponse' && !message.rejected ? [message.index] : []))
  const last = Math.max(...acknowledged)
  t.ok(last >= 1 && last < 8, `only the entries that fit the reserve are acknowledged: ${acknowledged}`)
  const range = bench.put('range', { key: 'a' })
  bench.settle()
  t.hasStrict(bench.effects.at(-1), { kind: 'ask', to: peers[0], type: 'range' }, 'a linearizable read is forwarded to the leader')
  t.ok(bench.reply(peers[0], 'range', { kvs: [], count: 0, more: false, revision: 1 }))
  t.ok(bench.answer(range))
  bench.tick(60)
  bench.raft({ type: 'vote', from: peers[1], to: self, term: 9, campaign: 1, lastIndex: 99, lastTerm: 8 })
  bench.settle()
  t.hasStrict(bench.messages().at(-1), { type: 'voteResponse', granted: true })
  disk.full = false
  bench.tick(60)
  bench.raft({ ...append(last + 1), term: 9 } as Message)
  bench.settle()
  t.hasStrict(bench.messages().at(-1), { type: 'appendResponse', index: last + 1, rejected: false })
})

t.test('entries that do not fit the disk reserve wait in order until it is refilled', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk, small)
  bench.settle()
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
  bench.raft(...messages)
  bench.settle()
  bench.settle()
  t.hasStrict(bench.messages().at(-1), { type: 'appendResponse', index: 3, rejected: false })
  const lone = alone(undefined, small)
  const id = lone.write('large', 'x'.repeat(1 << 20))
  lone.settle()
  lone.settle()
  t.ok(lone.answer(id), 'a write that is larger than the disk reserve succeeds')
})

t.test('a leader with a full disk transfers its leadership to a member that has space', async t => {
  const bench = leading(small)
  bench.disk.full = true
  for (let i = 0; i < 20; i++) bench.write(`k${i}`, 'x'.repeat(2000))
  bench.settle()
  bench.settle()
  t.ok(bench.reply(peers[0], 'hasRoom', false))
  t.ok(bench.reply(peers[1], 'hasRoom', true))
  t.hasStrict(bench.logs('hands over'), [{ to: peers[1] }])
  const other = leading(small)
  other.disk.full = true
  for (let i = 0; i < 20; i++) other.write(`k${i}`, 'x'.repeat(2000))
  other.settle()
  for (const peer of peers) other.reply(peer, 'hasRoom', false)
  other.settle()
  t.strictSame(other.logs('hands over'), [], 'the leader keeps its role if no member has space')
  t.hasStrict(facts(other), { role: 'leader', alarms: 'NOSPACE' })
})

/** Delivers a peer's report of whether its disk is full. */
const tellRoom = (bench: Bench, from: string, isFull: boolean): void => {
  bench.put('roomFound', { isFull }, from, 'tell')
}

t.test('a leader lists full disks as alarms, and rejects writes once a majority has no space', async t => {
  const bench = leading()
  /** Lists the alarms. This is a linearizable read, so a peer has to acknowledge the leader's heartbeat. */
  const alarms = (filter: object = {}): any => {
    const id = bench.put('alarms', { action: 'get', ...filter })
    bench.settle()
    const beat = bench.messages().findLast(({ type }) => type === 'heartbeat')
    if (beat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat')
    bench.raft({ type: 'heartbeatResponse', from: peers[0], to: self, term: beat.term, round: beat.round })
    bench.settle()
    return bench.answer(id).alarms
  }
  const accepted = (): boolean => {
    const id = bench.write('a')
    bench.settle()
    const failure = bench.failure(id)
    if (failure !== undefined)
      t.hasStrict(failure, { code: 'no space', definite: true, detail: 'etcdserver: mvcc: database space exceeded' })
    else acknowledge(bench)
    return failure === undefined
  }
  t.strictSame(alarms(), [])
  tellRoom(bench, peers[1], true)
  t.strictSame(alarms(), [{ member: peers[1], alarm: 'noSpace' }])
  t.strictSame([alarms({ alarm: 'corrupt' }), alarms({ member: peers[0] })], [[], []], 'the alarms can be filtered by type and by member')
  t.hasStrict(bench.answer(bench.put('status', undefined)).alarms, [{ member: peers[1], alarm: 'noSpace' }])
  t.ok(accepted(), 'writes succeed while only one of three disks is full')
  tellRoom(bench, 'control-9/store', true)
  t.ok(accepted(), 'a report from a non-member is ignored')
  tellRoom(bench, peers[0], true)
  t.equal(alarms().length, 2)
  t.notOk(accepted())
  const compaction = bench.put('compact', { revision: 2 })
  bench.settle()
  t.equal(bench.failure(compaction), undefined, 'a compaction is accepted, because followers reserve space for it')
  tellRoom(bench, peers[0], false)
  t.ok(accepted(), 'writes succeed as soon as a majority has space')
  tellRoom(bench, peers[0], true)
  t.notOk(accepted())
  const round = (): void => {
    const beat = bench.messages().findLast(({ type }) => type === 'heartbeat')
    if (beat?.type === 'heartbeat') bench.raft({ type: 'heartbeatResponse', from: peers[0], to: self, term: beat.term, round: beat.round })
  }
  for (let at = 0; at < 220; at++) {
    bench.tick()
    round()
  }
  t.strictSame(alarms(), [], 'a report of a full disk expires unless it is repeated')
  t.ok(accepted())
})

t.test('a follower repeatedly reports a full disk to its leader, and reports when it has space again', async t => {
  const bench = new Bench([self, ...peers], new BenchDisk(), small)
  const told = (): unknown[] =>
    bench.effects.flatMap(effect => (effect.kind === 'tell' && effect.type === 'roomFound' ? [[effect.to, effect.body]] : []))
  const alive = (times: number): void => {
    for (let at = 0; at < times; at++) {
      bench.raft({ type: 'heartbeat', from: peers[0], to: self, term: 1, commit: 0, round: 1 })
      bench.tick()
    }
  }
  alive(50)
  t.strictSame(told(), [], 'a follower with free space sends no report')
  bench.disk.full = true
  const entry = { index: 1, term: 1, kind: 'normal', data: new Uint8Array(9_000) } as const
  bench.raft({ type: 'append', from: peers[0], to: self, term: 1, prevIndex: 0, prevTerm: 0, entries: [entry], commit: 0 })
  alive(1)
  t.strictSame(told(), [[peers[0], { isFull: true }]], 'a full disk is reported immediately')
  alive(130)
  const times = told().length
  t.ok(times >= 3 && times <= 5, `the report is repeated about once a second (${times} times in 3.3 s)`)
  const asked = bench.put('alarms', { action: 'get' })
  t.hasStrict(
    bench.effects.at(-1),
    { kind: 'ask', to: peers[0], type: 'listAlarms' },
    'a request to list the alarms is forwarded to the leader'
  )
  t.ok(bench.reply(peers[0], 'listAlarms', { alarms: [], revision: 1 }))
  t.strictSame(bench.answer(asked), { alarms: [], revision: 1 })
  t.hasStrict(bench.failure(bench.put('listAlarms', {}, peers[1])), { code: 'no leader' }, 'a forwarded request is not forwarded again')
  t.hasStrict(
    bench.answer(bench.put('status', undefined)).alarms,
    [{ member: self, alarm: 'noSpace' }],
    "the follower's status includes its own alarm"
  )
  bench.disk.full = false
  alive(60)
  t.strictSame(told().at(-1), [peers[0], { isFull: false }])
  const after = told().length
  alive(100)
  t.equal(told().length, after, 'free space is only reported once')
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
    const [one, other] = members.filter(member => member !== leader) as [Ref<StoreMemberProtocol>, Ref<StoreMemberProtocol>]
    const put = (key: string) =>
      world.client.call(one, 5_000, 'txn', {
        compares: [],
        success: [{ type: 'put', key, value: new Uint8Array(2_000) }],
        failure: []
      })
    const alarms = (): unknown => {
      const answer = world.client.call(one, 2_000, 'alarms', { action: 'get' })
      return answer.ok ? answer.value.alarms.map(({ member, alarm }) => `${member} ${alarm}`).sort() : answer.error
    }
    const fill = (member: string, full: boolean): void => inject(world, { fault: 'fullDisk', machine: machineOf(member), full })
    fill(one, true)
    for (let at = 0; at < 100; at++) if (!put(`a${at}`).ok) return t.fail(`seed ${seed}: one full disk of three stops writes`)
    t.strictSame(alarms(), [`${one} noSpace`], `seed ${seed}: the full disk is listed as an alarm`)
    fill(other, true)
    let at = 0
    let outcome = put('b')
    for (; outcome.ok && at < 100; at++) outcome = put(`b${at}`)
    if (outcome.ok) return t.fail(`seed ${seed}: 100 writes succeeded although two disks are full`)
    t.hasStrict(outcome.error, { code: 'no space', definite: true }, `seed ${seed}: the rejection after ${at} writes is definite`)
    t.strictSame(alarms(), [`${one} noSpace`, `${other} noSpace`].sort())
    fill(other, false)
    world.run(world.nowMs + 3_000)
    t.ok(put('c').ok, `seed ${seed}: a write succeeds once a majority has space`)
    t.strictSame(alarms(), [`${one} noSpace`])
    fill(one, false)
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
    for (const member of members) inject(world, { fault: 'fullDisk', machine: machineOf(member), full: true })
    let taken = 0
    while (taken < 200 && put(first, `k${taken}`).ok) taken++
    t.ok(taken > 0 && taken < 200, `writes succeed until the reserve is used up (${taken} writes)`)
    world.run(world.nowMs + 3_000)
    const leader = members.find(member => {
      const status = world.client.call(member, 1_000, 'status')
      return status.ok && status.value.leader === member
    })
    inject(world, { fault: 'crashActor', actor: leader as string })
    world.run(world.nowMs + 3_000)
    for (const member of members) {
      if (member === leader) continue
      const read = world.client.call(member, 3_000, 'range', { key: 'a' })
      t.ok(read.ok && read.value.count === 1, `seed ${seed}: ${member} serves a read: ${read.ok ? '' : read.error.detail}`)
    }
  }
})
