// Represents the faults of all links between machines, in the form that is passed to threads and ports.

import type { LinkCondition } from '../../actor/index.js'

/** Faults between machines, keyed by `from>to`. A cut silently drops messages. A slow link delays them by the given milliseconds. */
export interface NetworkFaults {
  readonly cut: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** Random faults that affect individual messages. */
  readonly noise?: Readonly<Record<string, Omit<LinkCondition, 'cut' | 'delayMs'>>>
}

export const noFaults: NetworkFaults = { cut: [], slowMs: {} }

/**
 * Converts link conditions to `NetworkFaults`. Without any conditions it returns the `noFaults` constant, so callers
 * can compare by identity.
 */
export function networkFaultsOf(links: Readonly<Record<string, LinkCondition>>): NetworkFaults {
  const all = Object.entries(links)
  if (all.length === 0) return noFaults
  return {
    cut: all.flatMap(([way, { cut }]) => (cut === true ? [way] : [])),
    slowMs: Object.fromEntries(all.flatMap(([way, { delayMs }]) => (delayMs === undefined ? [] : [[way, delayMs]]))),
    noise: Object.fromEntries(
      all.flatMap(([way, { cut: _, delayMs: __, ...noise }]) => (Object.keys(noise).length > 0 ? [[way, noise]] : []))
    )
  }
}

const known = new WeakMap<NetworkFaults, ReadonlyMap<string, LinkCondition>>()

/** The links that have a fault, by `from>to`. */
export function linksOf(faults: NetworkFaults): ReadonlyMap<string, LinkCondition> {
  const before = known.get(faults)
  if (before !== undefined) return before
  const links = new Map<string, LinkCondition>(Object.entries(faults.noise ?? {}))
  for (const [way, delayMs] of Object.entries(faults.slowMs)) if (delayMs > 0) links.set(way, { ...links.get(way), delayMs })
  for (const way of faults.cut) links.set(way, { ...links.get(way), cut: true })
  known.set(faults, links)
  return links
}
