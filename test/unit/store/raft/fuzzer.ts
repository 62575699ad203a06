// Runs a cluster of bare Raft instances under random network faults and crashes, derived from a seed, and checks that
// it converges once they are healed. The test cluster checks the safety properties after every event, and throws if one
// is violated.

import { forkSeed, integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  type JointChange,
  type MembershipChange,
  membersOf,
  type ProposedChange,
  type RaftLimits
} from '../../../../lib/store/raft/index.js'
import { RaftTestCluster } from './test-cluster.js'

const stepsMax = 4000
const networkMax = 120
/** Membership changes use a separate random sequence, so that they do not alter the runs that have none. */
const membershipSeedMask = 0x5bd1e995

interface FaultRates {
  readonly loss: number
  readonly duplication: number
  readonly disorder: number // The next message to deliver is picked from this many at the front of the queue.
  readonly crashes: number
  readonly restarts: number // The probability of restarting a crashed member.
  readonly cuts: number
  readonly hints: number
  readonly tears: number // The probability that a member crashes during a save, before any of it is written.
  readonly coups: number // The probability that the leader is isolated or crashes, and its messages in flight are lost.
  readonly changes: number // The probability of proposing a membership change.
  readonly joints: number // The probability that a proposed change affects several members at once.
  readonly losses: number // The probability that a member loses its disk.
  readonly transfers: number
}

const pick = <T>(random: Random, list: readonly T[]): T => list[integerBelow(random, list.length)] as T

function randomFaultRates(random: Random): FaultRates {
  return {
    loss: pick(random, [0, 0.02, 0.15]),
    duplication: pick(random, [0, 0.05]),
    disorder: pick(random, [1, 3, 100]),
    crashes: pick(random, [0, 0.002, 0.01]),
    restarts: 0.02,
    cuts: pick(random, [0, 0.003, 0.01]),
    hints: pick(random, [0, 0.005]),
    tears: 0,
    coups: 0,
    changes: 0,
    joints: 0,
    losses: 0,
    transfers: 0
  }
}

/** Returns the options for a run with membership changes. */
export function membershipFuzzOptions(seed: number): RaftFuzzOptions {
  const random = seededRandom(~seed)
  return {
    size: pick(random, [1, 2, 3, 3, 4, 5]),
    spares: 8,
    changes: pick(random, [0.01, 0.05, 0.2]),
    losses: pick(random, [0, 0.01, 0.05]),
    transfers: pick(random, [0, 0.01]),
    coups: pick(random, [0, 0.003]),
    joints: pick(random, [0, 0.3, 0.8]),
    leaves: random() < 0.5
  }
}

/** Options that override the values derived from the seed. */
export interface RaftFuzzOptions extends Partial<FaultRates> {
  readonly size?: number
  readonly spares?: number
  readonly leaves?: boolean
  readonly limits?: Partial<RaftLimits>
}

export function fuzzRaft(
  seed: number,
  { size, spares, leaves, limits, ...overrides }: RaftFuzzOptions = {}
): RaftTestCluster {
  const random = seededRandom(seed)
  const cluster = new RaftTestCluster({
    size: size ?? pick(random, [3, 3, 5, 1, 2]),
    asyncSave: true,
    ...(leaves === true ? { leaves } : {}),
    ...(spares === undefined ? {} : { spares }),
    random: () => seededRandom(forkSeed(random)),
    limits: {
      heartbeatTicks: 2,
      electionTicks: 6,
      electionJitterTicks: 6,
      snapshotTicksMax: 10,
      appendBytesMax: 200,
      inflightMessagesMax: 3,
      uncommittedBytesMax: 100,
      committedBytesMax: 300,
      tailEntriesMax: pick(random, [0, 3]),
      logBytesMin: seed % 4 === 3 ? 0 : 1 << 20,
      ...limits
    }
  })
  const rates = { ...randomFaultRates(random), ...overrides }
  const membershipRandom = seededRandom(seed ^ membershipSeedMask)
  let context = 0
  for (let step = 0; step < stepsMax; step++) {
    const id = pick(
      random,
      spares === undefined || membershipRandom() < 0.05 ? cluster.ids : membersOf(cluster.membership)
    )
    maybeInjectFault(cluster, rates, random, id)
    maybeChangeMembership(cluster, rates, membershipRandom)
    const choice = random()
    if (choice < 0.45) deliverOne(cluster, rates, random)
    else if (choice < 0.66) cluster.finishSave(id)
    else if (choice < 0.72) {
      for (const each of cluster.ids) if (random() < 0.8) cluster.tick(each)
    } else if (choice < 0.88) cluster.propose(id, `p${step}`)
    else if (choice < 0.94) cluster.read(id, ++context)
    else if (choice < 0.96) cluster.compact(id)
    else cluster.pump(id)
  }
  return cluster
}

function deliverOne(cluster: RaftTestCluster, rates: FaultRates, random: Random): void {
  const { network } = cluster
  if (network.length > networkMax) network.splice(0, network.length - networkMax)
  for (let i = 0; i < 3 && network.length > 0; i++) {
    const at = integerBelow(random, Math.min(network.length, rates.disorder))
    if (random() < rates.loss) network.splice(at, 1)
    else cluster.deliver(at, random() < rates.duplication)
  }
}

function maybeInjectFault(cluster: RaftTestCluster, rates: FaultRates, random: Random, id: string): void {
  const member = cluster.member(id)
  if (member.raft === null) {
    if (random() < rates.restarts) cluster.restart(id)
  } else if (random() < rates.crashes) cluster.crash(id, pick(random, [0, 1, 2, 3, 1000]))
  if (random() < rates.cuts) {
    const other = pick(random, cluster.ids)
    const kind = random()
    if (kind < 0.3) cluster.isolate(id)
    else if (kind < 0.5) cluster.disconnect(id, other)
    else if (kind < 0.6) cluster.cut.add(`${id}>${other}`)
    else cluster.heal()
  }
  if (random() < rates.hints) cluster.act(id, raft => raft.peerDown(pick(random, cluster.ids)))
  if (rates.tears > 0 && member.saving !== null && random() < rates.tears) cluster.crash(id)
  if (rates.coups > 0 && random() < rates.coups) deposeLeader(cluster, random)
}

/** Randomly changes the membership, transfers leadership, wipes disks, and makes members with wiped disks rejoin. */
function maybeChangeMembership(
  cluster: RaftTestCluster,
  { changes, joints, losses, transfers }: FaultRates,
  random: Random
): void {
  if (changes > 0 && random() < changes) {
    const leader = pick(random, cluster.leaders.length === 0 ? cluster.ids : cluster.leaders)
    const change = joints > 0 && random() < joints ? randomJointChange(cluster, random) : randomChange(cluster, random)
    if (mayChange(cluster, change, losses > 0)) cluster.change(leader, change)
  }
  if (transfers > 0 && random() < transfers)
    cluster.act(pick(random, cluster.ids), raft => raft.transferLeadership(pick(random, cluster.ids)))
  if (losses === 0) return
  const id = pick(random, cluster.ids)
  if (random() < losses && canLose(cluster, id)) cluster.loseDisk(id)
  for (const member of cluster.members)
    if (member.hasLostDisk && random() < 0.05) for (const leader of cluster.leaders) cluster.rejoin(member.id, leader)
}

/** Generates a joint change that removes, demotes, promotes and adds any number of members. It is usually valid. */
function randomJointChange(cluster: RaftTestCluster, random: Random): JointChange {
  const { voters, learners } = cluster.membership
  const share = pick(random, [0.3, 0.6, 1])
  const others = cluster.ids.filter(
    id => !voters.includes(id) && !learners.includes(id) && !cluster.membership.removed.includes(id)
  )
  const changes: MembershipChange[] = []
  for (const member of voters)
    if (random() < share) changes.push({ kind: random() < 0.2 ? 'demote' : 'remove', member })
  for (const member of learners)
    if (random() < 0.7) changes.push({ kind: random() < 0.8 ? 'promote' : 'remove', member })
  for (const member of others)
    if (changes.length < 6 && random() < 0.4) changes.push({ kind: random() < 0.8 ? 'addVoter' : 'addLearner', member })
  return { kind: 'joint', changes }
}

/** Prevents changes after which a quorum could depend on a member that has lost its disk. */
function mayChange(cluster: RaftTestCluster, change: ProposedChange, isLossy: boolean): boolean {
  if (change.kind === 'joint') return !isLossy || canLose(cluster, undefined)
  return change.kind === 'remove' ? canLose(cluster, change.member) : !cluster.member(change.member).hasLostDisk
}

/** Generates a single change, which is usually valid. */
function randomChange(cluster: RaftTestCluster, random: Random): MembershipChange {
  const { voters, learners } = cluster.membership
  const member = pick(random, cluster.ids)
  if (random() < 0.1) return { kind: pick(random, ['addVoter', 'addLearner', 'promote', 'remove']), member }
  if (learners.includes(member)) return { kind: pick(random, ['promote', 'promote', 'remove']), member }
  if (voters.includes(member)) return { kind: 'remove', member }
  return { kind: pick(random, ['addVoter', 'addLearner']), member }
}

/**
 * Returns whether a majority with intact disks is certain to remain if `id` loses its disk or is removed, under any
 * membership that may apply by then. No protocol could recover without that majority. `id` is undefined for a joint
 * change, which may remove and add several members.
 */
function canLose(cluster: RaftTestCluster, id: string | undefined): boolean {
  const { voters } = cluster.membership
  if (cluster.members.some(member => member.hasLostDisk) || cluster.isChanging) return false
  // A voter that has not applied the last change still computes quorums from the previous membership.
  if (voters.some(voter => cluster.member(voter).applied < cluster.changedAt)) return false
  return id === undefined || voters.length > 2 || !voters.includes(id)
}

function deposeLeader(cluster: RaftTestCluster, random: Random): void {
  const [leader] = cluster.leaders
  if (leader === undefined) return
  if (random() < 0.5) cluster.isolate(leader)
  else cluster.crash(leader, pick(random, [0, 1, 2, 3, 1000]))
  cluster.network.splice(0, cluster.network.length, ...cluster.network.filter(({ from }) => from !== leader))
}

/**
 * Heals all faults and runs the cluster. Returns undefined if it converges, and otherwise the status of its members.
 */
export function checkConvergence(cluster: RaftTestCluster): string | undefined {
  cluster.heal()
  for (const member of cluster.members) if (member.raft === null) cluster.restart(member.id)
  for (const id of cluster.ids) cluster.finishSaves(id)
  let proposed = false
  for (let round = 0; round < 120; round++) {
    for (const id of cluster.ids) {
      cluster.tick(id)
      cluster.finishSaves(id)
    }
    for (let i = 0; cluster.network.length > 0 && i < 5000; i++) {
      const to = cluster.network[0]?.to ?? ''
      cluster.deliver(0)
      cluster.finishSaves(to)
    }
    const [leader] = cluster.leaders
    if (round === 20) cluster.deliverDepartureNotices()
    if (leader !== undefined)
      for (const { id, hasLostDisk } of cluster.members) if (hasLostDisk) cluster.rejoin(id, leader)
    if (leader !== undefined && round > 30 && !proposed) proposed = cluster.propose(leader, 'the last')
    const last = cluster.committed.at(-1)
    const caughtUp = membersOf(cluster.membership).every(id => cluster.member(id).applied === cluster.acknowledged)
    if (proposed && caughtUp && last !== undefined && new TextDecoder().decode(last.data) === 'the last')
      return undefined
  }
  return JSON.stringify(cluster.members.map(member => member.raft?.status()))
}
