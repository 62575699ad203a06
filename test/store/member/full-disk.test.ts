// Members over full disks: what they refuse, who leads, and when they take writes again.

import t from 'tap'
import { store } from '../../../actors/store.js'
import { storePorts } from '../../../lib/io/simulated/index.js'
import { machineOf, type Ref } from '../../../lib/runtime/actor/index.js'
import { inject, World } from '../../../lib/runtime/sim/index.js'
import type { StoreMemberProtocol } from '../../../lib/store/member/index.js'
import type { Message } from '../../../lib/store/raft/index.js'
import { acknowledge, alone, Bench, BenchDisk, leading, peers, self } from './bench.js'

/** Room small enough that a test uses it up. */
const small = { roomBytes: 16 << 10 }
const facts = (bench: Bench): unknown => bench.effects.findLast(effect => effect.kind === 'show')?.facts

// Room is asked for again as long as the disk is full, however much is left.
t.test('over a full disk a member refuses writes, definitely, serves reads, and takes writes again once there is space', async t => {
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
  t.ok(taken.length > 2 && taken.length < 20, `${taken.length} were taken`)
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
  t.strictSame(listed(bench), [{ member: self, alarm: 'noSpace' }], 'nobody can lower it while the disk is full')
  t.equal(bench.logs('disk full').length, 1)
  const read = bench.put('range', { key: 'k', end: 'l' })
  bench.settle()
  t.equal(bench.answer(read).kvs.length, taken.length)
  const compaction = bench.put('compact', { revision: 3 })
  bench.settle()
  t.strictSame(bench.answer(compaction), { revision: 8 }, 'what makes space again finds room')
  bench.tick(200)
  t.equal(bench.logs('disk full').length, 1, 'said once')

  const second = alone(disk, small, 2)
  const again = second.put('range', { key: 'k', end: 'l' })
  second.settle()
  t.equal(second.answer(again)?.kvs.length, taken.length, 'its next life begins over a full disk, with all that was answered')
  t.hasStrict(second.failure(second.write('a')), { code: 'no space' })
  disk.full = false
  second.tick(60)
  const after = second.write('a')
  second.settle()
  t.ok(second.answer(after), 'and takes writes once there is space')
  t.notMatch(facts(second), { alarms: 'NOSPACE' })
  t.strictSame(listed(second), [], 'the alarm has ended with its cause')
  t.equal(second.logs('disk has space again').length, 1)
})

t.test('a follower over a full disk takes no entries, acknowledges none, and still votes', async t => {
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
  t.ok(last >= 1 && last < 8, `acknowledged ${acknowledged}`)
  const range = bench.put('range', { key: 'a' })
  bench.settle()
  t.hasStrict(bench.effects.at(-1), { kind: 'ask', to: peers[0], type: 'range' }, 'a linearizable read is passed on to who has the entries')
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

t.test('what comes before there is room waits for it, in its order, and is not lost', async t => {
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
  t.ok(lone.answer(id), 'a write larger than what is set aside')
})

t.test('a leader whose disk is full hands over to a member whose disk is not', async t => {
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
  t.strictSame(other.logs('hands over'), [], 'if none has space it goes on to serve reads')
  t.hasStrict(facts(other), { role: 'leader', alarms: 'NOSPACE' })
})

/** That member says how its disk is. */
const tellRoom = (bench: Bench, from: string, isFull: boolean): void => {
  bench.put('roomFound', { isFull }, from, 'tell')
}

t.test('a leader knows whose disk is full, lists it as an alarm, and refuses writes once a majority has no room', async t => {
  const bench = leading()
  /** Both peers say what they have: a majority reads with the leader. */
  const alarms = (filter: object = {}): any => {
    const id = bench.put('alarms', { action: 'get', ...filter })
    bench.settle()
    const beat = bench.messages().findLast(({ type }) => type === 'heartbeat')
    if (beat?.type !== 'heartbeat') return t.fail('no heartbeat')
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
  t.strictSame([alarms({ alarm: 'corrupt' }), alarms({ member: peers[0] })], [[], []], 'as a filter says')
  t.hasStrict(bench.answer(bench.put('status', undefined)).alarms, [{ member: peers[1], alarm: 'noSpace' }])
  t.ok(accepted(), 'the others go on')
  tellRoom(bench, 'control-9/store', true)
  t.ok(accepted(), 'a stranger is not counted')
  tellRoom(bench, peers[0], true)
  t.equal(alarms().length, 2)
  t.notOk(accepted())
  const compaction = bench.put('compact', { revision: 2 })
  bench.settle()
  t.equal(bench.failure(compaction), undefined, 'what makes space is taken: followers keep room for it')
  tellRoom(bench, peers[0], false)
  t.ok(accepted(), 'at once, when there is space')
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
  t.strictSame(alarms(), [], 'what is not repeated is forgotten')
  t.ok(accepted())
})

t.test('who is over a full disk tells its leader again and again, and says when it has space', async t => {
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
  t.strictSame(told(), [], 'who has room says nothing')
  bench.disk.full = true
  const entry = { index: 1, term: 1, kind: 'normal', data: new Uint8Array(9_000) } as const
  bench.raft({ type: 'append', from: peers[0], to: self, term: 1, prevIndex: 0, prevTerm: 0, entries: [entry], commit: 0 })
  alive(1)
  t.strictSame(told(), [[peers[0], { isFull: true }]], 'at once')
  alive(130)
  const times = told().length
  t.ok(times >= 3 && times <= 5, `${times} times in 3.3 s`)
  const asked = bench.put('alarms', { action: 'get' })
  t.hasStrict(bench.effects.at(-1), { kind: 'ask', to: peers[0], type: 'listAlarms' }, 'the leader knows of all')
  t.ok(bench.reply(peers[0], 'listAlarms', { alarms: [], revision: 1 }))
  t.strictSame(bench.answer(asked), { alarms: [], revision: 1 })
  t.hasStrict(bench.failure(bench.put('listAlarms', {}, peers[1])), { code: 'no leader' }, 'which is passed on once')
  t.hasStrict(bench.answer(bench.put('status', undefined)).alarms, [{ member: self, alarm: 'noSpace' }], 'of itself it knows')
  bench.disk.full = false
  alive(60)
  t.strictSame(told().at(-1), [peers[0], { isFull: false }])
  const after = told().length
  alive(100)
  t.equal(told().length, after, 'once')
})

t.test('where the disks of all but the leader are full, writes are refused for it, and taken when one has space', async t => {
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
    t.strictSame(alarms(), [`${one} noSpace`], `seed ${seed}`)
    fill(other, true)
    let at = 0
    let outcome = put('b')
    for (; outcome.ok && at < 100; at++) outcome = put(`b${at}`)
    if (outcome.ok) return t.fail(`seed ${seed}: 100 writes found room`)
    t.hasStrict(outcome.error, { code: 'no space', definite: true }, `seed ${seed}: refused after ${at}, not in doubt`)
    t.strictSame(alarms(), [`${one} noSpace`, `${other} noSpace`].sort())
    fill(other, false)
    world.run(world.nowMs + 3_000)
    t.ok(put('c').ok, `seed ${seed}: a majority has space`)
    t.strictSame(alarms(), [`${one} noSpace`])
    fill(one, false)
    world.run(world.nowMs + 3_000)
    t.strictSame(alarms(), [])
  }
})

// A new leader needs room for its first entry, without which nothing is known to be committed: half of what is kept is for such entries.
t.test('where all disks are full, a new leader still learns what is committed, and reads are served', async t => {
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
    t.ok(taken > 0 && taken < 200, `${taken} writes found room`)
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
      t.ok(read.ok && read.value.count === 1, `seed ${seed}: ${member} reads: ${read.ok ? '' : read.error.detail}`)
    }
  }
})
