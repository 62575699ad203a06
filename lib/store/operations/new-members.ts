// Chooses the addresses of new members. The store rejects an address that it has ever had.

import type { StoreMembers } from '../member/index.js'
import type { ReplaceOperation } from './operation.js'

/** `taken` has further addresses to avoid, such as those of the running members. */
export function nextAddress({ members, removed }: StoreMembers, taken: readonly string[]): string {
  const used = [...taken, ...members.map(({ address }) => address), ...removed]
  const numbers = used.map(address => Number(/^control-(\d+)\//.exec(address)?.[1] ?? 0))
  return `control-${Math.max(...numbers) + 1}/store`
}

/** Returns the members that a replacement adds if it does not name them. */
export function chooseNewMembers(
  { add, remove }: ReplaceOperation,
  listed: StoreMembers,
  running: readonly string[]
): string[] {
  const learners = listed.members.filter(({ isLearner }) => isLearner).map(({ address }) => address)
  const leavingVoters = listed.members.filter(({ address, isLearner }) => !isLearner && remove.includes(address))
  const count = typeof add === 'number' ? add : leavingVoters.length
  const chosen = learners.slice(0, count)
  while (chosen.length < count) chosen.push(nextAddress(listed, [...running, ...chosen]))
  return chosen
}
