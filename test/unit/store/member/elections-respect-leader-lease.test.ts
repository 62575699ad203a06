// Tests when a member may take part in electing a new leader if reads rely on the leader's lease.

import t from 'tap'
import { FakeDisk, MemberHarness, peers, self, startSingleMember } from './member-harness.js'

const leaseReadConfig = { leaseReads: true, supervisor: 'root/cluster' }
const machine = 'root/control-0'

/** Creates the disk of a member that has already run in a three-member store. */
function createUsedDisk(): FakeDisk {
  const disk = new FakeDisk()
  const previousIncarnation = new MemberHarness([self, ...peers], disk, leaseReadConfig)
  previousIncarnation.deliverRaft({
    type: 'append',
    from: peers[0],
    to: self,
    term: 3,
    prevIndex: 0,
    prevTerm: 0,
    entries: [],
    commit: 0
  })
  previousIncarnation.settle()
  return disk
}

const hasRequestedVotes = (harness: MemberHarness): boolean =>
  harness.sentRaftMessages().some(({ type }) => type === 'preVote')

const restartMember = (machineRestarts: number, memberRestarts: number): MemberHarness => {
  const harness = new MemberHarness([self, ...peers], createUsedDisk(), leaseReadConfig, 2)
  harness.reply(machine, 'children', [{ address: self, restarts: memberRestarts }])
  harness.reply('root/cluster', 'children', [{ address: machine, restarts: machineRestarts }])
  for (const peer of peers) harness.reply(peer, 'currentTerm', { term: 3 })
  harness.settle()
  return harness
}

t.test(
  "a restarted member waits for the leader's lease to expire before it campaigns, unless the whole cluster restarted",
  async t => {
    t.ok(
      hasRequestedVotes(restartMember(0, 0)),
      'the member campaigns immediately after a restart of the whole cluster'
    )
    for (const [machineRestarts, memberRestarts, label] of [
      [0, 1, 'alone'],
      [1, 0, 'the member waits after a restart of its machine']
    ] as const) {
      const harness = restartMember(machineRestarts, memberRestarts)
      t.notOk(hasRequestedVotes(harness), label)
      harness.tick(60)
      t.ok(hasRequestedVotes(harness), 'the member campaigns once the lease has expired')
    }
  }
)

t.test("a new member or a single member is not bound by an earlier leader's lease", async t => {
  const harness = new MemberHarness([self, ...peers], new FakeDisk(), leaseReadConfig)
  t.equal(harness.reply(machine, 'children', []), false, 'a new member does not ask its supervisor about restarts')
  const disk = new FakeDisk()
  startSingleMember(disk, leaseReadConfig)
  t.equal(new MemberHarness([self], disk, leaseReadConfig, 2).reply(machine, 'children', []), false)
})

t.test('a follower starts an early election only if the old leader confirms that it no longer leads', async t => {
  for (const [leads, mayCampaign] of [
    [false, true],
    [true, false]
  ] as const) {
    const harness = new MemberHarness([self, ...peers], new FakeDisk(), leaseReadConfig)
    harness.deliverRaft({ type: 'heartbeat', from: peers[0], to: self, term: 3, commit: 0, round: 1 })
    harness.settle()
    harness.reportPeerDown(peers[0])
    t.ok(harness.reply(peers[0], 'leads', { leads }))
    harness.tick(3)
    t.equal(
      hasRequestedVotes(harness),
      mayCampaign,
      `the follower campaigns only if the peer does not lead (leads: ${leads})`
    )
  }
})

t.test('a member reports whether it is the leader in a given term', async t => {
  const harness = startSingleMember(undefined, leaseReadConfig)
  const { term } = harness.responseTo(harness.deliver('currentTerm', undefined))
  t.strictSame(harness.responseTo(harness.deliver('leads', { term })), { leads: true })
  t.strictSame(harness.responseTo(harness.deliver('leads', { term: term + 1 })), { leads: false })
})
