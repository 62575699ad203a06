// Tests membership changes on one isolated store member, with the test acting as its peers.

import t from 'tap'
import { machineOf } from '../../../lib/runtime/actor/index.js'
import { planReplacement } from '../../../lib/store/member/index.js'
import { foundedBy, type Membership } from '../../../lib/store/raft/index.js'
import { alone, Bench, BenchDisk, heardFrom, leading, peers, self } from './bench.js'
import { commit, fourth, healthy, lastOf } from './changing.js'

const addresses = (answer: { members: { address: string; isLearner: boolean }[] }): string[] =>
  answer.members.map(({ address, isLearner }) => (isLearner ? `${address} (learner)` : address))

t.test('a learner can be added, promoted once it is in sync, and removed permanently', async t => {
  const bench = healthy()
  const add = bench.put('addMember', { address: fourth, isLearner: true })
  bench.settle()
  t.notOk(bench.answer(add), 'the response waits until the change is committed')
  commit(bench)
  t.strictSame(addresses(bench.answer(add)), [self, ...peers, `${fourth} (learner)`])
  t.ok(
    bench.messages().some(message => message.type === 'append' && message.to === fourth),
    'the leader sends the log to the learner'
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
  t.notOk(bench.answer(write), 'two of four voters cannot commit a write')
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
  t.hasStrict(bench.effects.at(-1), { kind: 'tell', to: fourth, type: 'removed' }, 'the removed member is notified when it requests a vote')
})

t.test('a membership change that could cost the store its quorum is rejected, as in etcd', async t => {
  const bench = healthy()
  const list = bench.put('members', undefined)
  bench.settle()
  const beat = bench.messages().findLast(message => message.type === 'heartbeat' && message.round > 0)
  if (beat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat to confirm the read')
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

  const half = leading() // The second peer has never responded to this leader.
  t.hasStrict(half.failure(half.put('addMember', { address: fourth, isLearner: true })), { code: 'unhealthy' })
  t.hasStrict(half.failure(half.put('addMember', { address: fourth, isLearner: false })), { code: 'not enough started members' })
  t.hasStrict(half.failure(half.put('removeMember', { address: peers[0] })), { code: 'not enough started members' })
  const dead = half.put('removeMember', { address: peers[1] })
  half.settle()
  heardFrom(half, peers[0], lastOf(half))
  t.strictSame(addresses(half.answer(dead)), [self, peers[0]], 'a member that is down can be removed')

  const lone = alone()
  t.hasStrict(lone.failure(lone.put('removeMember', { address: self })), { code: 'not enough started members' })
  const grown = lone.put('addMember', { address: fourth, isLearner: false })
  lone.settle()
  t.strictSame(addresses(lone.answer(grown)), [self, fourth])
  const write = lone.write('a')
  lone.settle()
  t.notOk(lone.answer(write), 'a write needs the acknowledgement of the new voter')
})

// The following tests replace several members at once.

const [d = '', e = '', f = ''] = [fourth, 'control-4/store', 'control-5/store']

t.test('the replacement planner returns the next step or the reason for a rejection', async t => {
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
    'an empty replacement is rejected': { gives: { code: 'invalid', detail: /nobody is to come/ } },
    'an invalid address is rejected': { add: ['Control'], gives: { code: 'invalid', detail: /machine\/actor/ } },
    'more than seven new members are rejected': {
      add: Array.from({ length: 8 }, (_, at) => `m/n${at}`),
      gives: { code: 'invalid', detail: /at most 7/ }
    },
    'a member cannot be both added and removed': { add: [d], remove: [d], gives: { code: 'invalid', detail: /named twice/ } },
    'a removed address cannot be added again': {
      add: [d],
      of: { ...three, removed: [d] },
      gives: { code: 'member exists', detail: /name another/ }
    },
    'an unknown member cannot be removed': { add: [d], remove: ['m/x'], gives: { code: 'member not found', detail: /m\/x/ } },
    'three learners are added in one change': {
      add: all,
      remove: [...peers],
      gives: { step: 'learning', change: { kind: 'joint', changes: add(...all) } }
    },
    'a single learner is added without a joint change': {
      add: [d],
      remove: [self],
      gives: { step: 'learning', change: add(d)[0] as object }
    },
    'only the missing learners are added': { add: all, of: learning(d), gives: { step: 'learning', change: { changes: add(e, f) } } },
    'too many learners are rejected': {
      add: all,
      of: learning('m/1', 'm/2', 'm/3', 'm/4', 'm/5'),
      gives: { code: 'too many learners', detail: /m\/5/ }
    },
    'no learner is added while a remaining voter is unreachable': {
      add: [d],
      remove: [self],
      away: [peers[1]],
      gives: { code: 'unhealthy', detail: /control-2\/store does not answer/ }
    },
    'an unreachable voter can be replaced': {
      add: [d],
      remove: [peers[1]],
      away: [peers[1]],
      gives: { step: 'learning', change: add(d)[0] as object }
    },
    'no learner is added while a majority is unreachable': { add: [d], remove: [...peers], away: [...peers], gives: { code: 'unhealthy' } },
    'the replacement waits for a learner that is behind': {
      add: all,
      remove: [self],
      of: learning(...all),
      behind: { [e]: 20 },
      gives: { step: 'learning', change: undefined }
    },
    'the replacement waits for a learner that lacks 5% of a long log': {
      add: [d],
      remove: [self],
      of: learning(d),
      saved: 1e6,
      behind: { [d]: 5e4 },
      gives: { step: 'learning', change: undefined }
    },
    'a learner that has nearly caught up is promoted': {
      add: all,
      remove: [self, ...peers],
      of: learning(...all),
      behind: { [e]: 10 },
      gives: { step: 'joint', change: swap(all, [self, ...peers]) }
    },
    'an unreachable learner is not promoted': { add: [d], remove: [self], of: learning(d), away: [d], gives: { code: 'unhealthy' } },
    'the joint change tolerates one unreachable remaining voter': {
      add: [d],
      remove: [self],
      of: learning(d),
      away: [peers[0]],
      gives: { step: 'joint', change: swap([d], [self]) }
    },
    'a removal that leaves no reachable majority is rejected': { remove: [self], away: [peers[0]], gives: { code: 'unhealthy' } },
    'removing all voters is rejected': { remove: [self, ...peers], gives: { code: 'not enough started members' } },
    'removing several voters takes a joint change': { remove: [...peers], gives: { step: 'joint', change: swap([], [...peers]) } },
    'removing one voter takes a simple change': {
      remove: [peers[0]],
      gives: { step: 'replaced', change: { kind: 'remove', member: peers[0] } }
    },
    'promoting one learner takes a simple change': {
      add: [d],
      of: learning(d),
      gives: { step: 'replaced', change: { kind: 'promote', member: d } }
    },
    'promoting several learners takes a joint change': {
      add: [d, e],
      of: learning(d, e),
      gives: { step: 'joint', change: swap([d, e], []) }
    },
    'removing a learner takes a simple change': {
      remove: [d],
      of: learning(d),
      gives: { step: 'replaced', change: { kind: 'remove', member: d } }
    },
    'no change is proposed during joint consensus': {
      add: all,
      remove: [self],
      of: { ...three, outgoing: [self] },
      gives: { step: 'joint', change: undefined }
    },
    'a finished replacement needs no change': {
      add: [self],
      remove: [d],
      of: { ...three, removed: [d] },
      gives: { step: 'replaced', change: undefined }
    }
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

t.test('all three members can be replaced by adding learners and going through joint consensus', async t => {
  const bench = healthy({ supervisor: 'root/cluster' })
  const wish = { add: [d, e, f], remove: [self, ...peers] }
  const first = bench.put('replaceMembers', wish)
  commit(bench)
  t.hasStrict(bench.answer(first), { step: 'learning', learning: wish.add.map(address => ({ address, has: 0 })) })
  for (const peer of peers) heardFrom(bench, peer, lastOf(bench))
  t.strictSame(addresses(bench.answer(first)), [self, ...peers, ...wish.add.map(address => `${address} (learner)`)])
  const early = bench.put('replaceMembers', wish)
  t.hasStrict(bench.answer(early), { step: 'learning' }, 'a repeated request stays at the same step while the learners are behind')
  const at = lastOf(bench)
  for (const learner of wish.add) heardFrom(bench, learner, at)
  const second = bench.put('replaceMembers', wish)
  t.hasStrict(bench.failure(bench.put('replaceMembers', wish)), { code: 'overloaded', detail: 'a change is pending' })
  commit(bench)
  t.match(bench.answer(second), { step: 'joint', learning: { length: 0 } })
  t.strictSame(
    bench.answer(second).members.map(({ address, isLeaving }: any) => [address, isLeaving === true]),
    [...wish.add.map(address => [address, false]), ...[self, ...peers].map(address => [address, true])],
    'both the old and the new members are listed'
  )
  t.hasStrict(bench.answer(bench.put('replaceMembers', wish)), { step: 'joint' })
  t.hasStrict(bench.failure(bench.put('removeMember', { address: peers[0] })), { code: 'overloaded', detail: 'a change is pending' })
  const displaced = (): string[] =>
    bench.effects.flatMap(effect =>
      effect.kind === 'tell' && effect.type === 'displace' ? [(effect.body as { address: string }).address] : []
    )
  t.strictSame(displaced(), [], 'the old voters keep running until joint consensus ends')
  const write = bench.write('a')
  commit(bench)
  t.notOk(bench.answer(write), 'the old voters alone cannot commit a write')
  for (const learner of [d, e]) heardFrom(bench, learner, lastOf(bench))
  t.ok(bench.answer(write))
  heardFrom(bench, f, lastOf(bench))
  bench.tick(10)
  const told = bench.messages().findLast(message => message.type === 'timeoutNow')
  t.ok(
    told !== undefined && wish.add.includes(told.to),
    `the leader transfers its leadership to a new member before it leaves: ${told?.to}`
  )
})

t.test('a leader that is not replaced keeps leading, and stops the replaced members', async t => {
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

t.test('the membership survives a restart, both from the log and from a snapshot', async t => {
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

// Only the leader knows that its removal is committed, so it notifies the other members before it steps down.
t.test('a removed leader responds, announces the commit, stops, and cannot be restarted', async t => {
  const disk = new BenchDisk()
  const bench = new Bench([self, ...peers], disk, { supervisor: 'root/cluster', beside: [{ actor: 'etcd', args: 'its' }] })
  bench.tick(60)
  for (const type of ['preVote', 'vote'] as const) {
    const request = bench.messages().findLast(message => message.type === type)
    if (request?.type !== type) return t.fail('the member did not start an election')
    const { term, campaign } = request
    bench.raft({ type: `${type}Response`, from: peers[0], to: self, term, campaign, granted: true })
    bench.settle()
  }
  const placed = (): number =>
    bench.effects.filter(({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === peers[1]).length
  const once = placed()
  for (let i = 0; i < 100 && placed() === once; i++) {
    heardFrom(bench, peers[0], lastOf(bench)) // Without this response, the leader would step down.
    bench.tick()
  }
  t.ok(placed() > once, 'the leader asks the supervisor again to start a member that never responds')
  commit(bench)
  for (const [address, actor] of [
    [self, 'store'],
    [`${machineOf(self)}/etcd`, 'etcd']
  ])
    t.hasStrict(
      bench.effects.find(({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === address),
      { to: 'root/cluster', body: { actor, thread: self } },
      `the leader asks the supervisor to run ${actor} in the member's thread`
    )
  const remove = bench.put('removeMember', { address: self })
  bench.settle()
  const at = lastOf(bench)
  heardFrom(bench, peers[0], at)
  t.strictSame(addresses(bench.answer(remove)), [...peers])
  t.ok(
    bench.messages().some(message => message.type === 'heartbeat' && message.to === peers[0] && message.commit === at),
    'the leader sends the commit index to the peer that has the entry'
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
  t.hasStrict(toldBy(next), decided, 'the next incarnation repeats the announcement, which may have been lost')
  for (const text of [JSON.stringify(peers), '{', '{"members":[],"decided":{"index":"1"}}']) {
    disk.files.set('removed', new TextEncoder().encode(text))
    t.strictSame(toldBy(new Bench([self, ...peers], disk, {}, 4)), [], `no commit is announced for the tombstone ${text}`)
  }
  disk.files.delete('removed')
  const later = new Bench([self, ...peers], disk, {}, 3)
  later.settle()
  t.strictSame([later.messages(), later.logs('removed').length], [[], 1], 'without a tombstone, the member finds its removal in the log')
  t.hasStrict(toldBy(later), decided, 'a member that finds its removal in the log also announces the commit')
})

t.test('a leadership transfer either makes the requested member the leader or reports a timeout', async t => {
  const bench = healthy()
  const moved = bench.put('transferLeadership', { to: peers[1] })
  bench.settle()
  t.hasStrict(bench.messages().at(-1), { type: 'timeoutNow', to: peers[1] })
  const write = bench.write('a')
  bench.settle()
  t.hasStrict(bench.failure(write), { code: 'no leader', definite: true }, 'writes are rejected during the transfer')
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
