// Records in the cluster's history how the leader changed the voters, and says whether that cost it its majority.

import type { Cause } from '../../../runtime/actor/index.js'
import { type LostQuorum, type Membership, majority } from '../../raft/index.js'
import type { MemberContext } from '../context.js'

/** The object under which changes of the voters are recorded. */
const members = 'store members'

export class MembershipHistory {
  #membership: Membership
  /** The last change of the voters, if this member made it. */
  #lastChange: { readonly decision: string; readonly votersBefore: readonly string[] } | undefined

  constructor(membership: Membership) {
    this.#membership = membership
  }

  /** Every member applies a change, and again after a restart. So only the one that `wasLeader` records it. */
  observe(ctx: Pick<MemberContext, 'recordDecision'>, membership: Membership, wasLeader: boolean): void {
    if (membership === this.#membership) return
    const votersBefore = this.#membership.voters
    const { voters } = membership
    this.#membership = membership
    const added = voters.filter(voter => !votersBefore.includes(voter))
    const removed = votersBefore.filter(voter => !voters.includes(voter))
    if (added.length === 0 && removed.length === 0) return
    this.#lastChange = undefined
    if (!wasLeader) return
    const clauses = [
      ...(added.length === 0 ? [] : [`added ${added.join(' and ')} to the voters`]),
      ...(removed.length === 0 ? [] : [`removed ${removed.join(' and ')} from the voters`])
    ]
    const action = `${clauses.join(' and ')}, so the majority became ${majority(voters.length)} of ${voters.length}`
    this.#lastChange = { decision: ctx.recordDecision(members, action, { causes: [] }), votersBefore }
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
