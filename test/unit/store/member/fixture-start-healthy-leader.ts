// Sets up the leader of a healthy store for tests of membership changes.

import { acknowledgeUpTo, type MemberHarness, peers, startLeader } from './member-harness.js'

export const fourthMember = 'control-3/store'

/** Starts the leader of a three-member store. Both peers have responded, and all entries are committed. */
export function startHealthyLeader(args = {}): MemberHarness {
  const harness = startLeader(args)
  for (const peer of peers) acknowledgeUpTo(harness, peer, lastLogIndexOf(harness))
  return harness
}

export const lastLogIndexOf = (harness: MemberHarness): number =>
  harness.responseTo(harness.deliver('log', { index: 1 })).lastIndex

/** Makes both peers acknowledge the whole log. */
export function commitAll(harness: MemberHarness): void {
  harness.settle()
  for (const peer of peers) acknowledgeUpTo(harness, peer, lastLogIndexOf(harness))
}
