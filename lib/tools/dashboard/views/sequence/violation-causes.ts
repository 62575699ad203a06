// Selects the messages that led to a violation, using Lamport's happens-before relation ("Time, Clocks, and the
// Ordering of Events in a Distributed System", 1978).

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { ActorRecord, MessageRecord, VerdictRecord } from '../../../../runtime/trace/index.js'

/**
 * The simulator dates a change of state at the start of a batch of turns, but a message at its own turn, which takes up
 * to 20 µs. So a message can appear to arrive just after the change that it caused.
 */
export const turnUsMax = 20
export const batchUsMax = 10 * turnUsMax

/** Returns, for each actor that the violation is about, the time of its last relevant event. */
function startingPoints(history: ClusterHistory, { atUs, guarantee, excerpt }: VerdictRecord): Map<string, number> {
  const tokens = new Set(excerpt.split(/[\s,]+/))
  const all = history.actorsAt(atUs)
  const named = all.filter(({ address }) => tokens.has(address))
  // An `always` rule can only be violated by a change of state. Other checks can also fail because of a response, or
  // because nothing happened.
  const lastUs = (state: ActorRecord): number => (guarantee.startsWith('always: ') ? state.atUs : atUs) + batchUsMax
  const isAboutAll = named.length === 0 || guarantee.startsWith('eventually: ')
  return new Map((isAboutAll ? all : named).map(state => [state.address, lastUs(state)]))
}

/**
 * Keeps a message if its sending or its arrival happened before the violation. A lost message counts as if it had
 * arrived, because it explains what its receiver did not know. `messages` must be in the order of arrival.
 */
export function causesOf(
  history: ClusterHistory,
  verdict: VerdictRecord,
  messages: readonly MessageRecord[]
): MessageRecord[] {
  const untilUs = startingPoints(history, verdict)
  const matters = (address: string, us: number): boolean => us <= (untilUs.get(address) ?? -1)
  for (const { from, to, sentUs, atUs, isLost } of messages.toReversed())
    if (isLost !== true && matters(to, atUs) && !matters(from, sentUs)) untilUs.set(from, sentUs)
  return messages.filter(({ from, to, sentUs, atUs }) => matters(to, atUs) || matters(from, sentUs))
}
