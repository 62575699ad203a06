// Tests membership changes on one isolated store member, with the test acting as its peers.

import t from 'tap'
import { machineOf } from '../../../../lib/runtime/actor/index.js'
import { planReplacement } from '../../../../lib/store/member/index.js'
import { initialMembership, type Membership } from '../../../../lib/store/raft/index.js'
import { commitAll, fourthMember, lastLogIndexOf, startHealthyLeader } from './fixture-start-healthy-leader.js'
import {
  acknowledgeUpTo,
  FakeDisk,
  MemberHarness,
  peers,
  self,
  startLeader,
  startSingleMember
} from './member-harness.js'

const addresses = (response: { members: { address: string; isLearner: boolean }[] }): string[] =>
  response.members.map(({ address, isLearner }) => (isLearner ? `${address} (learner)` : address))

t.test('a learner can be added, promoted once it is in sync, and removed permanently', async t => {
  const harness = startHealthyLeader()
  const add = harness.deliver('addMember', { address: fourthMember, isLearner: true })
  harness.settle()
  t.notOk(harness.responseTo(add), 'the response waits until the change is committed')
  commitAll(harness)
  t.strictSame(addresses(harness.responseTo(add)), [self, ...peers, `${fourthMember} (learner)`])
  t.ok(
    harness.sentRaftMessages().some(message => message.type === 'append' && message.to === fourthMember),
    'the leader sends the log to the learner'
  )
  const early = harness.deliver('promoteMember', { address: fourthMember })
  t.hasStrict(harness.failureOf(early), { code: 'learner not ready', definite: true })
  const second = harness.deliver('addMember', { address: 'control-4/store', isLearner: true })
  t.hasStrict(harness.failureOf(second), { code: 'too many learners' })
  acknowledgeUpTo(harness, fourthMember, lastLogIndexOf(harness))
  const promote = harness.deliver('promoteMember', { address: fourthMember })
  const duplicate = harness.deliver('promoteMember', { address: fourthMember })
  t.hasStrict(harness.failureOf(duplicate), { code: 'overloaded', detail: 'a change is pending' })
  commitAll(harness)
  t.strictSame(addresses(harness.responseTo(promote)), [self, ...peers, fourthMember])
  const write = harness.write('a')
  harness.settle()
  acknowledgeUpTo(harness, peers[0], lastLogIndexOf(harness))
  t.notOk(harness.responseTo(write), 'two of four voters cannot commit a write')
  acknowledgeUpTo(harness, fourthMember, lastLogIndexOf(harness))
  t.ok(harness.responseTo(write))
  const remove = harness.deliver('removeMember', { address: fourthMember })
  commitAll(harness)
  t.strictSame(addresses(harness.responseTo(remove)), [self, ...peers])
  t.hasStrict(harness.failureOf(harness.deliver('addMember', { address: fourthMember, isLearner: false })), {
    code: 'member exists',
    detail: 'an address that was removed is never used again'
  })
  harness.deliverRaft({
    type: 'preVote',
    from: fourthMember,
    to: self,
    term: 99,
    campaign: 1,
    lastIndex: 99,
    lastTerm: 98
  })
  t.hasStrict(
    harness.effects.at(-1),
    { kind: 'tell', to: fourthMember, type: 'removed' },
    'the removed member is notified when it requests a vote'
  )
})

t.test('a membership change that could cost the store its quorum is rejected, as in etcd', async t => {
  const harness = startHealthyLeader()
  const list = harness.deliver('members', undefined)
  harness.settle()
  const heartbeat = harness.sentRaftMessages().findLast(message => message.type === 'heartbeat' && message.round > 0)
  if (heartbeat?.type !== 'heartbeat') return t.fail('the leader sent no heartbeat to confirm the read')
  harness.deliverRaft({
    type: 'heartbeatResponse',
    from: peers[0],
    to: self,
    term: heartbeat.term,
    round: heartbeat.round
  })
  harness.settle()
  t.strictSame(
    harness.responseTo(list).members,
    [self, ...peers].map(address => ({ address, isLearner: false, isStarted: true }))
  )
  t.hasStrict(harness.failureOf(harness.deliver('addMember', { address: self, isLearner: false })), {
    code: 'member exists'
  })
  t.hasStrict(harness.failureOf(harness.deliver('addMember', { address: 'no address', isLearner: false })), {
    code: 'invalid'
  })
  t.hasStrict(harness.failureOf(harness.deliver('removeMember', { address: fourthMember })), {
    code: 'member not found'
  })
  t.hasStrict(harness.failureOf(harness.deliver('promoteMember', { address: fourthMember })), {
    code: 'member not found'
  })
  t.hasStrict(harness.failureOf(harness.deliver('promoteMember', { address: peers[0] })), { code: 'not learner' })
  t.hasStrict(harness.failureOf(harness.deliver('transferLeadership', { to: fourthMember })), {
    code: 'bad leader transferee'
  })
  t.strictSame(harness.responseTo(harness.deliver('transferLeadership', { to: self })), {})

  const degraded = startLeader() // The second peer has never responded to this leader.
  t.hasStrict(degraded.failureOf(degraded.deliver('addMember', { address: fourthMember, isLearner: true })), {
    code: 'unhealthy'
  })
  t.hasStrict(degraded.failureOf(degraded.deliver('addMember', { address: fourthMember, isLearner: false })), {
    code: 'not enough started members'
  })
  t.hasStrict(degraded.failureOf(degraded.deliver('removeMember', { address: peers[0] })), {
    code: 'not enough started members'
  })
  const removeDeadPeer = degraded.deliver('removeMember', { address: peers[1] })
  degraded.settle()
  acknowledgeUpTo(degraded, peers[0], lastLogIndexOf(degraded))
  t.strictSame(addresses(degraded.responseTo(removeDeadPeer)), [self, peers[0]], 'a member that is down can be removed')

  const singleMember = startSingleMember()
  t.hasStrict(singleMember.failureOf(singleMember.deliver('removeMember', { address: self })), {
    code: 'not enough started members'
  })
  const addSecondMember = singleMember.deliver('addMember', { address: fourthMember, isLearner: false })
  singleMember.settle()
  t.strictSame(addresses(singleMember.responseTo(addSecondMember)), [self, fourthMember])
  const write = singleMember.write('a')
  singleMember.settle()
  t.notOk(singleMember.responseTo(write), 'a write needs the acknowledgement of the new voter')
})

// The following tests replace several members at once.

const [d = '', e = '', f = ''] = [fourthMember, 'control-4/store', 'control-5/store']

t.test('the replacement planner returns the next step or the reason for a rejection', async t => {
  const threeVoters = initialMembership([self, ...peers])
  const withLearners = (...learners: string[]): Membership => ({ ...threeVoters, learners })
  const add = (...members: string[]) => members.map(member => ({ kind: 'addLearner', member }) as const)
  const swap = (added: string[], removed: string[]) => ({
    kind: 'joint',
    changes: [
      ...added.map(member => ({ kind: 'promote', member })),
      ...removed.map(member => ({ kind: 'remove', member }))
    ]
  })
  interface Case {
    readonly add?: string[]
    readonly remove?: string[]
    readonly membership?: Membership
    readonly unreachable?: string[]
    readonly behind?: Record<string, number>
    readonly saved?: number
    readonly expected: object
  }
  const newMembers = [d, e, f]
  const cases: Readonly<Record<string, Case>> = {
    'an empty replacement is rejected': { expected: { code: 'invalid', detail: /nobody is to come/ } },
    'an invalid address is rejected': { add: ['Control'], expected: { code: 'invalid', detail: /machine\/actor/ } },
    'more than seven new members are rejected': {
      add: Array.from({ length: 8 }, (_, at) => `m/n${at}`),
      expected: { code: 'invalid', detail: /at most 7/ }
    },
    'a member cannot be both added and removed': {
      add: [d],
      remove: [d],
      expected: { code: 'invalid', detail: /named twice/ }
    },
    'a removed address cannot be added again': {
      add: [d],
      membership: { ...threeVoters, removed: [d] },
      expected: { code: 'member exists', detail: /name another/ }
    },
    'an unknown member cannot be removed': {
      add: [d],
      remove: ['m/x'],
      expected: { code: 'member not found', detail: /m\/x/ }
    },
    'three learners are added in one change': {
      add: newMembers,
      remove: [...peers],
      expected: { step: 'learning', change: { kind: 'joint', changes: add(...newMembers) } }
    },
    'a single learner is added without a joint change': {
      add: [d],
      remove: [self],
      expected: { step: 'learning', change: add(d)[0] as object }
    },
    'only the missing learners are added': {
      add: newMembers,
      membership: withLearners(d),
      expected: { step: 'learning', change: { changes: add(e, f) } }
    },
    'too many learners are rejected': {
      add: newMembers,
      membership: withLearners('m/1', 'm/2', 'm/3', 'm/4', 'm/5'),
      expected: { code: 'too many learners', detail: /m\/5/ }
    },
    'no learner is added while a remaining voter is unreachable': {
      add: [d],
      remove: [self],
      unreachable: [peers[1]],
      expected: { code: 'unhealthy', detail: /control-2\/store does not answer/ }
    },
    'an unreachable voter can be replaced': {
      add: [d],
      remove: [peers[1]],
      unreachable: [peers[1]],
      expected: { step: 'learning', change: add(d)[0] as object }
    },
    'no learner is added while a majority is unreachable': {
      add: [d],
      remove: [...peers],
      unreachable: [...peers],
      expected: { code: 'unhealthy' }
    },
    'the replacement waits for a learner that is behind': {
      add: newMembers,
      remove: [self],
      membership: withLearners(...newMembers),
      behind: { [e]: 20 },
      expected: { step: 'learning', change: undefined }
    },
    'the replacement waits for a learner that lacks 5% of a long log': {
      add: [d],
      remove: [self],
      membership: withLearners(d),
      saved: 1e6,
      behind: { [d]: 5e4 },
      expected: { step: 'learning', change: undefined }
    },
    'a learner that has nearly caught up is promoted': {
      add: newMembers,
      remove: [self, ...peers],
      membership: withLearners(...newMembers),
      behind: { [e]: 10 },
      expected: { step: 'joint', change: swap(newMembers, [self, ...peers]) }
    },
    'an unreachable learner is not promoted': {
      add: [d],
      remove: [self],
      membership: withLearners(d),
      unreachable: [d],
      expected: { code: 'unhealthy' }
    },
    'the joint change tolerates one unreachable remaining voter': {
      add: [d],
      remove: [self],
      membership: withLearners(d),
      unreachable: [peers[0]],
      expected: { step: 'joint', change: swap([d], [self]) }
    },
    'a removal that leaves no reachable majority is rejected': {
      remove: [self],
      unreachable: [peers[0]],
      expected: { code: 'unhealthy' }
    },
    'removing all voters is rejected': { remove: [self, ...peers], expected: { code: 'not enough started members' } },
    'removing several voters takes a joint change': {
      remove: [...peers],
      expected: { step: 'joint', change: swap([], [...peers]) }
    },
    'removing one voter takes a simple change': {
      remove: [peers[0]],
      expected: { step: 'replaced', change: { kind: 'remove', member: peers[0] } }
    },
    'promoting one learner takes a simple change': {
      add: [d],
      membership: withLearners(d),
      expected: { step: 'replaced', change: { kind: 'promote', member: d } }
    },
    'promoting several learners takes a joint change': {
      add: [d, e],
      membership: withLearners(d, e),
      expected: { step: 'joint', change: swap([d, e], []) }
    },
    'removing a learner takes a simple change': {
      remove: [d],
      membership: withLearners(d),
      expected: { step: 'replaced', change: { kind: 'remove', member: d } }
    },
    'no change is proposed during joint consensus': {
      add: newMembers,
      remove: [self],
      membership: { ...threeVoters, outgoing: [self] },
      expected: { step: 'joint', change: undefined }
    },
    'a finished replacement needs no change': {
      add: [self],
      remove: [d],
      membership: { ...threeVoters, removed: [d] },
      expected: { step: 'replaced', change: undefined }
    }
  }
  for (const [
    name,
    { add: added = [], remove = [], membership = threeVoters, unreachable = [], behind = {}, saved = 100, expected }
  ] of Object.entries(cases)) {
    const view = {
      membership: membership,
      saved,
      matchIndex: (address: string) => saved - (behind[address] ?? 0),
      isHealthy: (address: string) => !unreachable.includes(address)
    }
    t.match(planReplacement({ add: added, remove }, view), expected, name)
  }
})

t.test('all three members can be replaced by adding learners and going through joint consensus', async t => {
  const harness = startHealthyLeader({ supervisor: 'root/cluster' })
  const replacement = { add: [d, e, f], remove: [self, ...peers] }
  const first = harness.deliver('replaceMembers', replacement)
  commitAll(harness)
  t.hasStrict(harness.responseTo(first), {
    step: 'learning',
    learning: replacement.add.map(address => ({ address, has: 0 }))
  })
  for (const peer of peers) acknowledgeUpTo(harness, peer, lastLogIndexOf(harness))
  t.strictSame(addresses(harness.responseTo(first)), [
    self,
    ...peers,
    ...replacement.add.map(address => `${address} (learner)`)
  ])
  const early = harness.deliver('replaceMembers', replacement)
  t.hasStrict(
    harness.responseTo(early),
    { step: 'learning' },
    'a repeated request stays at the same step while the learners are behind'
  )
  const at = lastLogIndexOf(harness)
  for (const learner of replacement.add) acknowledgeUpTo(harness, learner, at)
  const second = harness.deliver('replaceMembers', replacement)
  t.hasStrict(harness.failureOf(harness.deliver('replaceMembers', replacement)), {
    code: 'overloaded',
    detail: 'a change is pending'
  })
  commitAll(harness)
  t.match(harness.responseTo(second), { step: 'joint', learning: { length: 0 } })
  t.strictSame(
    harness.responseTo(second).members.map(({ address, isLeaving }: any) => [address, isLeaving === true]),
    [...replacement.add.map(address => [address, false]), ...[self, ...peers].map(address => [address, true])],
    'both the old and the new members are listed'
  )
  t.hasStrict(harness.responseTo(harness.deliver('replaceMembers', replacement)), { step: 'joint' })
  t.hasStrict(harness.failureOf(harness.deliver('removeMember', { address: peers[0] })), {
    code: 'overloaded',
    detail: 'a change is pending'
  })
  const stoppedMembers = (): string[] =>
    harness.effects.flatMap(effect =>
      effect.kind === 'tell' && effect.type === 'displace' ? [(effect.body as { address: string }).address] : []
    )
  t.strictSame(stoppedMembers(), [], 'the old voters keep running until joint consensus ends')
  const write = harness.write('a')
  commitAll(harness)
  t.notOk(harness.responseTo(write), 'the old voters alone cannot commit a write')
  for (const learner of [d, e]) acknowledgeUpTo(harness, learner, lastLogIndexOf(harness))
  t.ok(harness.responseTo(write))
  acknowledgeUpTo(harness, f, lastLogIndexOf(harness))
  harness.tick(10)
  const timeoutNow = harness.sentRaftMessages().findLast(message => message.type === 'timeoutNow')
  t.ok(
    timeoutNow !== undefined && replacement.add.includes(timeoutNow.to),
    `the leader transfers its leadership to a new member before it leaves: ${timeoutNow?.to}`
  )
})

t.test('replacing both followers goes through joint consensus, and the leader then stops them', async t => {
  const harness = startHealthyLeader({ supervisor: 'root/cluster' })
  const replacement = { add: [d, e], remove: [...peers] }
  harness.deliver('replaceMembers', replacement)
  commitAll(harness)
  for (const peer of peers) acknowledgeUpTo(harness, peer, lastLogIndexOf(harness))
  for (const learner of replacement.add) acknowledgeUpTo(harness, learner, lastLogIndexOf(harness))
  const joined = harness.deliver('replaceMembers', replacement)
  commitAll(harness)
  const done = harness.deliver('replaceMembers', replacement)
  t.hasStrict([harness.responseTo(joined), harness.responseTo(done)], [{ step: 'joint' }, { step: 'joint' }])
  for (const member of [...peers, ...replacement.add]) acknowledgeUpTo(harness, member, lastLogIndexOf(harness))
  const last = harness.deliver('replaceMembers', replacement)
  t.match(harness.responseTo(last), { step: 'replaced', learning: { length: 0 } })
  t.strictSame(addresses(harness.responseTo(last)), [self, d, e])
  t.strictSame(
    harness.logs('membership changed').map(({ kind, voters, outgoing }) => [kind, voters, outgoing]),
    [
      ['joint', [self, ...peers].join(' '), [self, ...peers].join(' ')],
      ['leave', [self, ...peers].join(' '), undefined],
      ['joint', [self, d, e].join(' '), [self, ...peers].join(' ')],
      ['leave', [self, d, e].join(' '), undefined]
    ]
  )
  const stoppedMembers = harness.effects.flatMap(effect =>
    effect.kind === 'tell' && effect.type === 'displace' ? [(effect.body as { address: string }).address] : []
  )
  t.strictSame(new Set(stoppedMembers), new Set(peers))
  harness.deliverRaft({ type: 'preVote', from: peers[0], to: self, term: 99, campaign: 1, lastIndex: 99, lastTerm: 98 })
  t.hasStrict(harness.effects.at(-1), { kind: 'tell', to: peers[0], type: 'removed' })
})

t.test('the membership survives a restart, both from the log and from a snapshot', async t => {
  for (const entriesMax of [1, 1000]) {
    const disk = new FakeDisk()
    const args = { snapshots: { entriesMax, bytesMax: 1 << 20 } }
    const harness = startSingleMember(disk, args)
    harness.deliver('addMember', { address: fourthMember, isLearner: true })
    harness.settle()
    harness.write('a')
    harness.settle()
    harness.settle()
    const restarted = startSingleMember(disk, args, 2)
    const list = restarted.deliver('members', undefined)
    restarted.settle()
    t.strictSame(addresses(restarted.responseTo(list)), [self, `${fourthMember} (learner)`])
    t.hasStrict(restarted.responseTo(restarted.deliver('status', undefined)), { isLearner: false })
  }
})

// Only the leader knows that its removal is committed, so it notifies the other members before it steps down.
t.test('a leader that removes itself completes the request and then stops permanently', async t => {
  const disk = new FakeDisk()
  const harness = new MemberHarness([self, ...peers], disk, {
    supervisor: 'root/cluster',
    beside: [{ actor: 'etcd', args: 'its' }]
  })
  harness.tick(60)
  for (const type of ['preVote', 'vote'] as const) {
    const request = harness.sentRaftMessages().findLast(message => message.type === type)
    if (request?.type !== type) return t.fail('the member did not start an election')
    const { term, campaign } = request
    harness.deliverRaft({ type: `${type}Response`, from: peers[0], to: self, term, campaign, granted: true })
    harness.settle()
  }
  const countStartRequests = (): number =>
    harness.effects.filter(
      ({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === peers[1]
    ).length
  const initialCount = countStartRequests()
  for (let i = 0; i < 100 && countStartRequests() === initialCount; i++) {
    acknowledgeUpTo(harness, peers[0], lastLogIndexOf(harness)) // Without this response, the leader would step down.
    harness.tick()
  }
  t.ok(
    countStartRequests() > initialCount,
    'the leader asks the supervisor again to start a member that never responds'
  )
  commitAll(harness)
  for (const [address, actor] of [
    [self, 'store'],
    [`${machineOf(self)}/etcd`, 'etcd']
  ])
    t.hasStrict(
      harness.effects.find(
        ({ kind, type, body }: any) => kind === 'tell' && type === 'place' && body.address === address
      ),
      { to: 'root/cluster', body: { actor, thread: self } },
      `the leader asks the supervisor to run ${actor} in the member's thread`
    )
  const remove = harness.deliver('removeMember', { address: self })
  harness.settle()
  const at = lastLogIndexOf(harness)
  acknowledgeUpTo(harness, peers[0], at)
  t.strictSame(addresses(harness.responseTo(remove)), [...peers])
  t.ok(
    harness
      .sentRaftMessages()
      .some(message => message.type === 'heartbeat' && message.to === peers[0] && message.commit === at),
    'the leader sends the commit index to the peer that has the entry'
  )
  t.hasStrict(harness.effects.filter(effect => effect.kind === 'tell' && effect.type === 'displace').slice(-2), [
    { to: 'root/cluster', body: { address: self } },
    { to: 'root/cluster', body: { address: `${machineOf(self)}/etcd` } }
  ])
  t.hasStrict(harness.effects.at(-1), { kind: 'exit' })
  const restarted = new MemberHarness([self, ...peers], disk, {}, 2)
  t.match(restarted.logs('cannot begin'), [{ reason: /removed from the store/ }])
  t.match(restarted.effects.at(-1), { kind: 'exit', reason: /removed from the store/ })
  const commitAnnouncementsOf = ({ effects }: MemberHarness) =>
    effects.filter(effect => effect.kind === 'tell' && effect.type === 'decided')
  const decided = peers.map(to => ({ to, body: { index: at } }))
  // If one of two voters is removed and dies before telling the other, the other would wait for its vote forever.
  t.hasStrict(
    commitAnnouncementsOf(restarted),
    decided,
    'the next incarnation repeats the announcement, which may have been lost'
  )
  for (const text of [JSON.stringify(peers), '{', '{"members":[],"decided":{"index":"1"}}']) {
    disk.files.set('removed', new TextEncoder().encode(text))
    t.strictSame(
      commitAnnouncementsOf(new MemberHarness([self, ...peers], disk, {}, 4)),
      [],
      `no commit is announced for the tombstone ${text}`
    )
  }
  disk.files.delete('removed')
  const withoutTombstone = new MemberHarness([self, ...peers], disk, {}, 3)
  withoutTombstone.settle()
  t.strictSame(
    [withoutTombstone.sentRaftMessages(), withoutTombstone.logs('removed').length],
    [[], 1],
    'without a tombstone, the member finds its removal in the log'
  )
  t.hasStrict(
    commitAnnouncementsOf(withoutTombstone),
    decided,
    'a member that finds its removal in the log also announces the commit'
  )
})

t.test('a leadership transfer either makes the requested member the leader or reports a timeout', async t => {
  const harness = startHealthyLeader()
  const transferId = harness.deliver('transferLeadership', { to: peers[1] })
  harness.settle()
  t.hasStrict(harness.sentRaftMessages().at(-1), { type: 'timeoutNow', to: peers[1] })
  const write = harness.write('a')
  harness.settle()
  t.hasStrict(
    harness.failureOf(write),
    { code: 'no leader', definite: true },
    'writes are rejected during the transfer'
  )
  const { term } = harness.responseTo(harness.deliver('currentTerm', undefined))
  harness.deliverRaft({ type: 'heartbeat', from: peers[1], to: self, term: term + 1, commit: 0, round: 1 })
  harness.settle()
  t.strictSame(harness.responseTo(transferId), {})

  const other = startHealthyLeader()
  const late = other.deliver('transferLeadership', { to: peers[1] })
  other.settle()
  other.tick(1)
  acknowledgeUpTo(other, peers[0], lastLogIndexOf(other))
  other.tick(20)
  t.hasStrict(other.failureOf(late), { code: 'transfer timeout' })
})
