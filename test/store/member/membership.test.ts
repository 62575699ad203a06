// Members that come and go, at one member by itself.

import t from 'tap'
import { machineOf } from '../../../lib/runtime/actor/index.js'
import { planReplacement } from '../../../lib/store/member/index.js'
import { foundedBy, type Membership } from '../../../lib/store/raft/index.js'
import { alone, Bench, BenchDisk, heardFrom, leading, peers, self } from './bench.js'
import { commit, fourth, healthy, lastOf } from './changing.js'

const addresses = (answer: { members: { address: string; isLearner: boolean }[] }): string[] =>
  answer.members.map(({ address, isLearner }) => (isLearner ? `${address} (learner)` : address))

t.test('a learner is added, promoted when in sync, and removed for ever', async t => {
  const bench = healthy()
  const add = bench.put('addMember', { address: fourth, isLearner: true })
  bench.settle()
  t.notOk(bench.answer(add), 'not before it is committed')
  commit(bench)
  t.strictSame(addresses(bench.answer(add)), [self, ...peers, `${fourth} (learner)`])
  t.ok(
    bench.messages().some(message => message.type === 'append' && message.to === fourth),
    'it is sent the log'
  )
  const early = bench.put('promoteMember', { address: fourth })
  t.hasStrict(bench.failure(early), { code: 'learner not ready', definite: true })
  const second = bench.put('addMember', { address: 'control-4/store', isLearner: true })
  t.hasStrict(bench.failure(second), { code: 'too many learners' })
  heardFrom(bench, fourth, lastOf(bench))
  const promote = bench.put('promoteMember', { address: fourth })
  const again = bench.put('promoteMember', { address: fourth })
  t.hasStrict(bench.failure(again), { code: 'overloaded', detail: 'a change is pending' })
  commit(bench)
  t.strictSame(addresses(bench.answer(promote)), [self, ...peers, fourth])
  const write = bench.write('a')
  bench.settle()
  heardFrom(bench, peers[0], lastOf(bench))
  t.notOk(bench.answer(write), 'two of four are no majority')
  heardFrom(bench, fourth, lastOf(bench))
  t.ok(bench.answer(write))
  const remove = bench.put('removeMember', { address: fourth })
  commit(bench)
  t.strictSame(addresses(bench.answer(remove)), [self, ...peers])
  t.hasStrict(bench.failure(bench.put('addMember', { address: fourth, isLearner: false })), {
    code: 'member exists',
    detail: 'an address that was removed is never used again'
  })
  bench.raft({ type: 'preVote', from: fourth, to: self, term: 99, campaign: 1, lastIndex: 99, lastTerm: 98 })
  t.hasStrict(bench.effects.at(-1), { kind: 'tell', to: fourth, type: 'removed' }, 'it is told')
})

t.test("etcd's strict checks: what could leave too few is refused", async t => {
  const bench = healthy()
  const list = bench.put('members', undefined)
  bench.settle()
  const beat = bench.messages().findLast(message => message.type === 'heartbeat' && message.round > 0)
  if (beat?.type !== 'heartbeat') return t.fail('no round')
  bench.raft({ type: 'heartbeatResponse', from: peers[0], to: self, term: beat.term, round: beat.round })
  bench.settle()
  t.strictSame(
    bench.answer(list).members,
    [self, ...peers].map(address => ({ address, isLearner: false, isStarted: true }))
  )
  t.hasStrict(bench.failure(bench.put('addMember', { address: self, isLearner: false })), { code: 'member exists' })
  t.hasStrict(bench.failure(bench.put('addMember', { address: 'no address', isLearner: false })), { code: 'invalid' })
  t.hasStrict(bench.failure(bench.put('removeMember', { address: fourth })), { code: 'member not found' })
  t.hasStrict(bench.failure(bench.put('promoteMember', { address: fourth })), { code: 'member not found' })
  t.hasStrict(bench.failure(bench.put('promoteMember', { address: peers[0] })), { code: 'not learner' })
  t.hasStrict(bench.failure(bench.put('transferLeadership', { to: fourth })), { code: 'bad leader transferee' })
  t.strictSame(bench.answer(bench.put('transferLeadership', { to: self })), {})

  const half = leading() // The second peer was never heard.
  t.hasStrict(half.failure(half.put('addMember', { address: fourth, isLearner: true })), { code: 'unhealthy' })
  t.hasStrict(half.failure(half.put('addMember', { address: fourth, isLearner: false })), { code: 'not enough started members' })
  t.hasStrict(half.failure(half.put('removeMember', { address: peers[0] })), { code: 'not enough started members' })
  const dead = half.put('removeMember', { address: peers[1] })
  half.settle()
  heardFrom(half, peers[0], lastOf(half))
  t.strictSame(addresses(half.answer(dead)), [self, peers[0]], 'one that is down takes nothing with it')

  const lone = alone()
  t.hasStrict(lone.failure(lone.put('removeMember', { address: self })), { code: 'not enough started members' })
  const grown = lone.put('addMember', { address: fourth, isLearner: false })
  lone.settle()
  t.strictSame(addresses(lone.answer(grown)), [self, fourth])
  const write = lone.write('a')
  lone.settle()
  t.notOk(lone.answer(write), 'it needs the other from now on')
})

// Several at once --------------------------------------------------------------------------------------------

const [d = '', e = '', f = ''] = [fourth, 'control-4/store', 'control-5/store']

t.test('what is to be done next of a replacement, or why it cannot be', async t => {
  const three = foundedBy([self, ...peers])
  const learning = (...learners: string[]): Membership => ({ ...three, learners })
  const add = (...members: string[]) => members.map(member => ({ kind: 'addLearner', member }) as const)
  const swap = (come: string[], go: string[]) => ({
    kind: 'joint',
    changes: [...come.map(member => ({ kind: 'promote', member })), ...go.map(member => ({ kind: 'remove', member }))]
  })
  interface Case {
    readonly add?: string[]
    readonly remove?: string[]
    readonly of?: Membership
    readonly away?: string[]
    readonly behind?: Record<string, number>
    readonly saved?: number
    readonly gives: object
  }
  const all = [d, e, f]
  const cases: Readonly<Record<string, Case>> = {
    'nothing to do': { gives: { code: 'invalid', detail: /nobody is to come/ } },
    'no address': { add: ['Control'], gives: { code: 'invalid', detail: /machine\/actor/ } },
    'more than a store should have': {
      add: Array.from({ length: 8 }, (_, at) => `m/n${at}`),
      gives: { code: 'invalid', detail: /at most 7/ }
    },
    'comes and goes': { add: [d], remove: [d], gives: { code: 'invalid', detail: /named twice/ } },
    'was removed': { add: [d], of: { ...three, removed: [d] }, gives: { code: 'member exists', detail: /name another/ } },
    'nobody knows it': { add: [d], remove: ['m/x'], gives: { code: 'member not found', detail: /m\/x/ } },
    'three learn, with one change': {
      add: all,
      remove: [...peers],
      gives: { step: 'learning', change: { kind: 'joint', changes: add(...all) } }
    },
    'one learns': { add: [d], remove: [self], gives: { step: 'learning', change: add(d)[0] as object } },
    'the others learn': { add: all, of: learning(d), gives: { step: 'learning', change: { changes: add(e, f) } } },
    'too many learn': { add: all, of: learning('m/1', 'm/2', 'm/3', 'm/4', 'm/5'), gives: { code: 'too many learners', detail: /m\/5/ } },
    'who stays is away': {
      add: [d],
      remove: [self],
      away: [peers[1]],
      gives: { code: 'unhealthy', detail: /control-2\/store does not answer/ }
    },
    'who goes is away': { add: [d], remove: [peers[1]], away: [peers[1]], gives: { step: 'learning', change: add(d)[0] as object } },
    'no majority answers': { add: [d], remove: [...peers], away: [...peers], gives: { code: 'unhealthy' } },
    'a learner is behind': {
      add: all,
      remove: [self],
      of: learning(...all),
      behind: { [e]: 20 },
      gives: { step: 'learning', change: undefined }
    },
    'of a long log by a twentieth': {
      add: [d],
      remove: [self],
      of: learning(d),
      saved: 1e6,
      behind: { [d]: 5e4 },
      gives: { step: 'learning', change: undefined }
    },
    'a learner is nearly there': {
      add: all,
      remove: [self, ...peers],
      of: learning(...all),
      behind: { [e]: 10 },
      gives: { step: 'joint', change: swap(all, [self, ...peers]) }
    },
    'a learner that is ready is away': { add: [d], remove: [self], of: learning(d), away: [d], gives: { code: 'unhealthy' } },
    'one that stays is away': {
      add: [d],
      remove: [self],
      of: learning(d),
      away: [peers[0]],
      gives: { step: 'joint', change: swap([d], [self]) }
    },
    'too few would answer': { remove: [self], away: [peers[0]], gives: { code: 'unhealthy' } },
    'nobody would vote': { remove: [self, ...peers], gives: { code: 'not enough started members' } },
    'some only go': { remove: [...peers], gives: { step: 'joint', change: swap([], [...peers]) } },
    'one only goes': { remove: [peers[0]], gives: { step: 'replaced', change: { kind: 'remove', member: peers[0] } } },
    'one only comes': { add: [d], of: learning(d), gives: { step: 'replaced', change: { kind: 'promote', member: d } } },
    'some only come': { add: [d, e], of: learning(d, e), gives: { step: 'joint', change: swap([d, e], []) } },
    'a learner goes': { remove: [d], of: learning(d), gives: { step: 'replaced', change: { kind: 'remove', member: d } } },
    'it is joint': { add: all, remove: [self], of: { ...three, outgoing: [self] }, gives: { step: 'joint', change: undefined } },
    'it is done': { add: [self], remove: [d], of: { ...three, removed: [d] }, gives: { step: 'replaced', change: undefined } }
  }
  for (const [name, { add: come = [], remove = [], of = three, away = [], behind = {}, saved = 100, gives }] of Object.entries(cases)) {
    const view = {
      membership: of,
      saved,
      matchIndex: (address: string) => saved - (behind[address] ?? 0),
      isHealthy: (address: string) => !away.includes(address)
    }
    t.match(planReplacement({ add: come, remove }, view), gives, name)
  }
})

t.test('three members are replaced by three others: they learn, join, and those before are gone once that is left', async t => {
  const bench = healthy({ supervisor: 'root/cluster' })
  const wish = { add: [d, e, f], remove: [self, ...peers] }
  const first = bench.put('replaceMembers', wish)
  commit(bench)
  t.hasStrict(bench.answer(first), { step: 'learning', learning: wish.add.map(address => ({ address, has: 0 })) })
  for (const peer of peers) heardFrom(bench, peer, lastOf(bench))
  t.strictSame(addresses(bench.answer(first)), [self, ...peers, ...wish.add.map(address => `${address} (learner)`)])
  const early = bench.put('replaceMembers', wish)
  t.hasStrict(bench.answer(early), { step: 'learning' }, 'nothing is done that need not be')
  const at = lastOf(bench)
  for (const learner of wish.add) heardFrom(bench, learner, at)
  const second = bench.put('replaceMembers', wish)
  t.hasStrict(bench.failure(bench.put('replaceMembers', wish)), { code: 'overloaded', detail: 'a change is pending' })
  commit(bench)
  t.match(bench.answer(second), { step: 'joint', learning: { length: 0 } })
  t.strictSame(
    bench.answer(second).members.map(({ address, isLeaving }: any) => [address, isLeaving === true]),
    [...wish.add.map(address => [address, false]), ...[self, ...peers].map(address => [address, true])],
    'both sides are members'
  )
  t.hasStrict(bench.answer(bench.put('replaceMembers', wish)), { step: 'joint' })
  t.hasStrict(bench.failure(bench.put('removeMember', { address: peers[0] })), { code: 'overloaded', detail: 'a change is pending' })
  const displaced = (): string[] =>
    bench.effects.flatMap(effect =>
      effect.kind === 'tell' && effect.type === 'displace' ? [(effect.body as { address: string }).address] : []
    )
  t.strictSame(displaced(), [], 'who votes until it is left runs until then')
  const write = bench.write('a')
  commit(bench)
  t.notOk(bench.answer(write), 'those before are not enough')
  for (const learner of [d, e]) heardFrom(bench, learner, lastOf(bench))
  t.ok(bench.answer(write))
  heardFrom(bench, f, lastOf(bench))
  bench.tick(10)
  const told = bench.messages().findLast(message => message.type === 'timeoutNow')
  t.ok(told !== undefined && wish.add.includes(told.to), `it hands over before it goes: ${told?.to}`)
})

t.test('who stays goes on leading, and ends those that were replaced', async t => {
  const bench = healthy({ supervisor: 'root/cluster' })
  const wish = { add: [d, e], remove: [...peers] }
  bench.put('replaceMembers', wish)
  commit(bench)
  for (const peer of peers) heardFrom(bench, peer, lastOf(bench))
  for (const learner of wish.add) heardFrom(bench, learner, lastOf(bench))
  const joined = bench.put('replaceMembers', wish)
  commit(bench)
  const done = bench.put('replaceMembers', wish)
  t.hasStrict([bench.answer(joined), bench.answer(done)], [{ step: 'joint' }, { step: 'joint' }])
  for (const member of [...peers, ...wish.add]) heardFrom(bench, member, lastOf(bench))
  const last = bench.put('replaceMembers', wish)
  t.match(bench.answer(last), { step: 'replaced', learning: { length: 0 } })
  t.strictSame(addresses(bench.answer(last)), [self, d, e])
  t.strictSame(
    bench.logs('membership changed').map(({ kind, voters, outgoing }) => [kind, voters, outgoing]),
    [
      ['joint', [self, ...peers].join(' '), [self, ...peers].join(' ')],
      ['leave', [self, ...peers].join(' '), undefined],
      ['joint', [self, d, e].join(' '), [self, ...peers].join(' ')],
      ['leave', [self, d, e].join(' '), undefined]
    ]
  )
  const displaced = bench.effects.flatMap(effect =>
    effect.kind === 'tell' && effect.type === 'displace' ? [(effect.body as { address: string }).address] : []
  )
  t.strictSame(new Set(displaced), new Set(peers))
  bench.raft({ type: 'preVote', from: peers[0], to: self, term: 99, campaign: 1, lastIndex: 99, lastTerm: 98 })
  t.hasStrict(bench.effects.at(-1), { kind: 'tell', to: peers[0], type: 'removed' })
})

t.test('members outlive a restart, in the log and in a snapshot', async t => {
  for (const entriesMax of [1, 1000]) {
    const disk = new BenchDisk()
    const args = { snapshots: { entriesMax, bytesMax: 1 << 20 } }
    const bench = alone(disk, args)
    bench.put('addMember', { address: fourth, isLearner: true })
    bench.settle()
    bench.write('a')
    bench.settle()
    bench.settle()
    const next = alone(disk, args, 2)
    const list = next.put('members', undefined)
    next.settle()
    t.strictSame(addresses(next.answer(list)), [self, `${fourth} (learner)`])
    t.hasStrict(next.answer(next.put('status', undefined)), { isLearner: false })
  }
})

// Only it knew that its removal was decided: it tells the others before it steps down.
t.test('a leader that was removed answers, says what is committed, and stops; its next life does not begin', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk, { supervisor: 'root/cluster', beside: [{ actor: 'etcd', args: 'its' }] })
  bench.tick(60)
  for (const type of ['preVote', 'vote'] as const) {
    const request = bench.messages().findLast(message => message.type === type)
    if (request?.type !== type) return t.fail('no campaign')
    const { term, campaign } = request
    bench.raft({ type: `${type}Response`, from: peers[0], to: self, term, campaign, granted: true })
    bench.settle()
  }
  const placed = (): number =>
    bench.effects.filter(({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === peers[1]).length
  const once = placed()
  for (let i = 0; i < 100 && placed() === once; i++) {
    heardFrom(bench, peers[0], lastOf(bench)) // Else it leads no more.
    bench.tick()
  }
  t.ok(placed() > once, 'and asks again for one that it never hears')
  commit(bench)
  for (const [address, actor] of [
    [self, 'store'],
    [`${machineOf(self)}/etcd`, 'etcd']
  ])
    t.hasStrict(
      bench.effects.find(({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === address),
      { to: 'root/cluster', body: { actor, thread: self } },
      `who leads has its members run, and what is beside them in their threads: ${actor}`
    )
  const remove = bench.put('removeMember', { address: self })
  bench.settle()
  const at = lastOf(bench)
  heardFrom(bench, peers[0], at)
  t.strictSame(addresses(bench.answer(remove)), [...peers])
  t.ok(
    bench.messages().some(message => message.type === 'heartbeat' && message.to === peers[0] && message.commit === at),
    'to who can use it'
  )
  t.hasStrict(bench.effects.filter(effect => effect.kind === 'tell' && effect.type === 'displace').slice(-2), [
    { to: 'root/cluster', body: { address: self } },
    { to: 'root/cluster', body: { address: `${machineOf(self)}/etcd` } }
  ])
  t.hasStrict(bench.effects.at(-1), { kind: 'exit' })
  const next = new Bench([self, ...peers], disk, {}, 2)
  t.match(next.logs('cannot begin'), [{ reason: /removed from the store/ }])
  t.match(next.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
  const toldBy = ({ effects }: Bench) => effects.filter(effect => effect.kind === 'tell' && effect.type === 'decided')
  const decided = peers.map(to => ({ to, body: { index: at } }))
  // If one of two voters is removed and dies before telling the other, the other would wait for its vote forever.
  t.hasStrict(toldBy(next), decided, 'what the life before told may have been lost')
  for (const text of [JSON.stringify(peers), '{', '{"members":[],"decided":{"index":"1"}}']) {
    disk.files.set('removed', new TextEncoder().encode(text))
    t.strictSame(toldBy(new Bench([self, ...peers], disk, {}, 4)), [], `nothing is told by ${text}`)
  }
  disk.files.delete('removed')
  const later = new Bench([self, ...peers], disk, {}, 3)
  later.settle()
  t.strictSame([later.messages(), later.logs('removed').length], [[], 1], 'its log says so, too')
  t.hasStrict(toldBy(later), decided, 'who may not know, since it may have died before it told, hears what is decided')
})

t.test('leadership moves to who is asked for, or the answer is that it did not', async t => {
  const bench = healthy()
  const moved = bench.put('transferLeadership', { to: peers[1] })
  bench.settle()
  t.hasStrict(bench.messages().at(-1), { type: 'timeoutNow', to: peers[1] })
  const write = bench.write('a')
  bench.settle()
  t.hasStrict(bench.failure(write), { code: 'no leader', definite: true }, 'no writes meanwhile')
  const { term } = bench.answer(bench.put('currentTerm', undefined))
  bench.raft({ type: 'heartbeat', from: peers[1], to: self, term: term + 1, commit: 0, round: 1 })
  bench.settle()
  t.strictSame(bench.answer(moved), {})

  const other = healthy()
  const late = other.put('transferLeadership', { to: peers[1] })
  other.settle()
  other.tick(1)
  heardFrom(other, peers[0], lastOf(other))
  other.tick(20)
  t.hasStrict(other.failure(late), { code: 'transfer timeout' })
})
