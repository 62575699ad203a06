// etcd's strict reconfiguration checks. They reject a membership change that could leave the store without a responsive
// majority. The address of a removed member can never be used again.

import { type Rejection, reject } from '../../../runtime/actor/index.js'
import { isMember, majority, type ProposalResult } from '../../raft/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import { hasStarted, isInSync, leaderViewOf } from './member-health-seen-by-leader.js'

/** This is etcd's default. A learner costs the leader as much as a follower, but does not count toward a majority. */
const learnersMax = 1

const etcdErrors = {
  notFound: 'etcdserver: member not found',
  exists: 'etcdserver: member ID already exist',
  notLearner: 'etcdserver: can only promote a learner member',
  notReady: 'etcdserver: can only promote a learner member which is in sync with leader',
  tooMany: 'etcdserver: too many learner members in cluster',
  notEnough: 'etcdserver: re-configuration failed due to not enough started members',
  unhealthy: 'etcdserver: unhealthy cluster'
}

const addressPattern = /^[a-z0-9]([-a-z0-9.]*[a-z0-9])?\/[a-z0-9]([-a-z0-9]*[a-z0-9])?$/
const addressLengthMax = 253

export const validateAddress = (address: string): Rejection | undefined =>
  address.length <= addressLengthMax && addressPattern.test(address)
    ? undefined
    : reject('invalid', `${JSON.stringify(address)} is no address of a member: machine/actor`)

export function checkAdd(self: string, raft: RaftView, address: string, isLearner: boolean): Rejection | undefined {
  const { membership } = raft
  const rejection = validateAddress(address)
  if (rejection !== undefined) return rejection
  if (isMember(membership, address)) return reject('member exists', etcdErrors.exists)
  if (membership.removed.includes(address))
    return reject('member exists', 'an address that was removed is never used again')
  if (isLearner && membership.learners.length >= learnersMax) return reject('too many learners', etcdErrors.tooMany)
  const { voters, started, healthy } = classifyVoters(self, raft)
  // As in etcd, a store with one voter may always grow to two.
  const mayVote = voters.length === 1 || started.length >= majority(voters.length + 1)
  if (!isLearner && !mayVote) return reject('not enough started members', etcdErrors.notEnough)
  if (healthy.length < voters.length) return reject('unhealthy', etcdErrors.unhealthy)
  return undefined
}

export function checkRemove(self: string, raft: RaftView, address: string): Rejection | undefined {
  if (!isMember(raft.membership, address)) return reject('member not found', etcdErrors.notFound)
  const { voters, started, healthy } = classifyVoters(self, raft)
  if (voters.includes(address)) {
    const others = voters.filter(voter => voter !== address)
    const startedOthers = others.filter(voter => started.includes(voter))
    if (others.length === 0 || startedOthers.length < majority(others.length))
      return reject('not enough started members', etcdErrors.notEnough)
    // Removing a voter that is down does not reduce the number of healthy voters.
    if (healthy.includes(address) && healthy.length - 1 < majority(others.length))
      return reject('unhealthy', etcdErrors.unhealthy)
  }
  return undefined
}

export function checkPromote(self: string, raft: RaftView, address: string): Rejection | undefined {
  if (!isMember(raft.membership, address)) return reject('member not found', etcdErrors.notFound)
  if (!raft.membership.learners.includes(address)) return reject('not learner', etcdErrors.notLearner)
  const { voters, started } = classifyVoters(self, raft)
  const candidates = started.length + (hasStarted(raft, address) ? 1 : 0)
  if (candidates < majority(voters.length + 1)) return reject('not enough started members', etcdErrors.notEnough)
  if (!isInSync(leaderViewOf(self, raft), address)) return reject('learner not ready', etcdErrors.notReady)
  return undefined
}

/** Lists all voters, those that the leader has heard from in its term, and those that it has heard from recently. */
function classifyVoters(self: string, raft: RaftView): Record<'voters' | 'started' | 'healthy', readonly string[]> {
  const { voters } = raft.membership
  const started = voters.filter(voter => voter === self || hasStarted(raft, voter))
  return { voters, started, healthy: started.filter(leaderViewOf(self, raft).isHealthy) }
}

/** Translates Raft's reason for not accepting a change into the store's error. */
export function toChangeRejection({ reason }: ProposalResult & { readonly accepted: false }): Rejection {
  switch (reason) {
    case 'not leader':
    case 'leadership moves':
      return reject('no leader', reason)
    case 'is no member':
      return reject('member not found', etcdErrors.notFound)
    case 'is a member':
    case 'was removed':
      return reject('member exists', etcdErrors.exists)
    case 'is no learner':
      return reject('not learner', etcdErrors.notLearner)
    case 'is the only voter':
      return reject('not enough started members', etcdErrors.notEnough)
    case 'a change is pending':
    case 'is joint':
    case 'is not joint':
    case 'too much uncommitted':
      return reject('overloaded', reason)
    case 'no voter is left':
    case 'is no voter':
    case 'is named twice':
    case 'changes nothing':
    case 'changes too much':
    case 'too many were removed':
      return reject('invalid', reason)
  }
}
