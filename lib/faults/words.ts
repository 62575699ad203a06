// Helpers that build the messages of faults.

import { firstLines, firstNames, formatDuration } from '../runtime/std/index.js'
import type { FaultBase } from './fault.js'
import type { Aimed, Hit } from './kind.js'

const someMax = 12

/** Lists only the first few names, which is enough to show the pattern. */
export const namesOf = (names: readonly string[]): string => firstNames(names, someMax)

export const linesOf = (lines: readonly string[]): string => firstLines(lines, someMax).join('\n')

export const sidesOf = ({ sides: [one, other] }: Hit): readonly [string, string] => [
  namesOf(one),
  other.length === 0 ? 'all others' : namesOf(other)
]

/** Describes how long a fault lasts, either as `for 10s` or by naming the command that ends it. */
export const untilOf = ({ id, fault: { forMs } }: Aimed): string =>
  forMs === undefined ? `until \`kabuki chaos heal ${id}\`` : `for ${formatDuration(forMs)}`

/** Returns a suffix such as ` for 10s`, or an empty string if the fault has no duration. */
export const forOf = ({ forMs }: FaultBase): string => (forMs === undefined ? '' : ` for ${formatDuration(forMs)}`)

/** Formats the two ends of a link as `a and b`. */
export const between = ({ targets: [one, other = 'all others'] }: FaultBase): string => `${one} and ${other}`

/** Returns the names of the affected targets, in target syntax. For a link, these are the names at its first end. */
export function namesHit({ parts, machines, sides, pods, selections }: Hit): string[] {
  if (sides[0].length > 0) return [...sides[0]]
  const podsMeant = pods.length > 0 ? pods : selections.map(({ namespace, name, selector }) => ({ namespace, name: name ?? selector }))
  return [...parts.map(({ name }) => name), ...machines, ...podsMeant.map(({ namespace, name }) => `pod/${namespace}/${name}`)]
}
