// Helpers that build the messages of faults.

import { firstLines, firstNames, formatDuration } from '../runtime/std/index.js'
import type { FaultBase } from './fault.js'
import type { AffectedTargets, ResolvedFault } from './fault-kind-definition.js'
import { serviceKeyOf } from './targets/services.js'

const listedMax = 12

/** Lists only the first few names, which is enough to show the pattern. */
export const formatNames = (names: readonly string[]): string => firstNames(names, listedMax)

export const formatLines = (lines: readonly string[]): string => firstLines(lines, listedMax).join('\n')

export const formatSides = ({ sides: [first, other] }: AffectedTargets): readonly [string, string] => [
  formatNames(first),
  other.length === 0 ? 'all others' : formatNames(other)
]

/** Describes how long a fault lasts, either as `for 10s` or by naming the command that ends it. */
export const formatUntil = ({ id, fault: { forMs } }: ResolvedFault): string =>
  forMs === undefined ? `until \`kabuki chaos heal ${id}\`` : `for ${formatDuration(forMs)}`

/** Formats the two ends of a link as `a and b`. */
export const formatLinkEnds = ({ targets: [first, other = 'all others'] }: FaultBase): string => `${first} and ${other}`

/** Returns the names of the affected targets, in target syntax. For a link, these are the names at its first end. */
export function affectedNames({ parts, machines, sides, pods, selections, service }: AffectedTargets): string[] {
  if (service !== undefined) return [serviceKeyOf(service)]
  if (sides[0].length > 0) return [...sides[0]]
  const affectedPods =
    pods.length > 0 ? pods : selections.map(({ namespace, name, selector }) => ({ namespace, name: name ?? selector }))
  return [
    ...parts.map(({ name }) => name),
    ...machines,
    ...affectedPods.map(({ namespace, name }) => `pod/${namespace}/${name}`)
  ]
}
