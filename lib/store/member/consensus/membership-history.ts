// Records in the cluster's history how the leader changed the members, and says whether that cost it its majority.

import type { Cause } from '../../../runtime/actor/index.js'
import { type LostQuorum, type Membership, majority } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

/** The object under which changes of the members are recorded. */
const members = 'store members'

export const causesOfOperation = (id: string | undefined): Cause[] => (id === undefined ? [] : [{ type: 'fault', id }])

export class MembershipHistory {
  #membership: Membership
  #operation: string | undefined
  /** The last change of the voters, if this member made it. */
  #lastChange: { readonly decision: string; readonly votersBefore: readonly string[] } | undefined

  constructor(membership: Membership) {
    this.#membership = membership
  }

  /** Call this when a change that a client has asked for is applied, before `observe`. */
  attributeChange(operation: string | undefined): void {
    this.#operation = operation
  }

  /** Every member applies a change, and again after a restart. So only the one that `wasLeader` records it. */
  observe(ctx: Pick<MemberContext, 'recordDecision'>, membership: Membership, wasLeader: boolean): void {
    if (membership === this.#membership) return
    const before = this.#membership
    const why = { causes: causesOfOperation(this.#operation) }
    this.#membership = membership
    this.#operation = undefined
    const ofVoters = describeVoterChanges(before, membership)
    if (ofVoters.length > 0) this.#lastChange = undefined
    const clauses = [...ofVoters, ...describeLearnerChanges(before, membership)].join(' and ')
    if (!wasLeader || clauses === '') return
    if (ofVoters.length === 0) return void ctx.recordDecision(members, clauses, why)
    const voterCount = membership.voters.length
    const action = `${clauses}, so the majority became ${majority(voterCount)} of ${voterCount}`
    this.#lastChange = { decision: ctx.recordDecision(members, action, why), votersBefore: before.voters }
  }

  get lastChange(): Cause[] {
    return this.#lastChange === undefined ? [] : [this.#lastChange.decision]
  }

  /** Returns the last change if the members that responded would have been a majority without it. */
  causesOf({ active }: LostQuorum): Cause[] {
    const votersBefore = this.#lastChange?.votersBefore ?? []
    const responding = votersBefore.filter(voter => active.includes(voter))
    return responding.length >= majority(votersBefore.length) ? this.lastChange : []
  }
}

const without = (addresses: readonly string[], ...lists: (readonly string[])[]): string[] =>
  addresses.filter(address => !lists.some(list => list.includes(address)))

/** `kabuki why` reads the addresses from these clauses (lib/observability/history/why/store-members.ts). */
const clause = (verb: string, addresses: readonly string[], place: string): string[] =>
  addresses.length === 0 ? [] : [`${verb} ${addresses.join(' and ')} ${place}`]

function describeVoterChanges(before: Membership, after: Membership): string[] {
  const removed = without(before.voters, after.voters, after.learners)
  return [
    ...clause('added', without(after.voters, before.voters), 'to the voters'),
    ...clause('removed', removed, 'from the voters'),
    ...clause('demoted', without(before.voters, after.voters, removed), 'to the learners')
  ]
}

const describeLearnerChanges = (before: Membership, after: Membership): string[] => [
  ...clause('added', without(after.learners, before.learners, before.voters), 'to the learners'),
  ...clause('removed', without(before.learners, after.learners, after.voters), 'from the learners')
]
