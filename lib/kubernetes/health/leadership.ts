// Decides which replicas of a component lead, from what each of them reports. Both hosts and every view use this.
//
// A replica leads while it acts as the leader. Nothing fences a controller manager or a scheduler that has lost its
// Lease, so several of them can lead at once. Raft does fence a store member: it can commit nothing after a later term.

import type { ActorFacts } from '../../runtime/actor/index.js'

export interface Replica {
  readonly address: string
  readonly state: string
  readonly facts: ActorFacts
}

export interface Leadership {
  /** The replica that won the latest election, even if it is paused. */
  readonly elected: string | undefined
  /** The replicas that act as the leader, beginning with the one that was elected last. */
  readonly acting: readonly string[]
}

export const claimsLeadership = ({ state, facts }: Omit<Replica, 'address'>): boolean =>
  (state === 'running' || state === 'paused') && (facts.role === 'leader' || facts.leader === true)

/** Both a term and the revision at which a Lease was acquired grow with each election. */
const electionOf = ({ facts }: Replica): number => Number(facts.term ?? facts.leaseRevision ?? 0)
const isRunning = ({ state }: Replica): boolean => state === 'running'

/** `replicas` are those of one component. */
export function leadershipOf(replicas: readonly Replica[]): Leadership {
  const claimants = replicas.filter(claimsLeadership)
  claimants.sort((a, b) => electionOf(b) - electionOf(a) || Number(isRunning(b)) - Number(isRunning(a)))
  const [elected] = claimants
  const unfenced = claimants.filter(({ facts }) => facts.term === elected?.facts.term)
  return { elected: elected?.address, acting: unfenced.filter(isRunning).map(({ address }) => address) }
}

export const leaderFlagsOf = ({ elected, acting }: Leadership, address: string) => ({
  leads: acting.includes(address),
  isElected: address === elected
})
