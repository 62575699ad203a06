// Represents the faults of all links between machines, in the form that is passed to threads and their I/O ports.

import type { LinkCondition, LinkTransport } from '../../actor/index.js'

/** Faults between machines, keyed by `from>to`. A slow link delays messages by the given milliseconds. */
export interface NetworkFaults {
  readonly cut: readonly string[]
  readonly slowMs: Readonly<Record<string, number>>
  /** The remaining conditions of each link, such as jitter, loss, duplication and reordering. */
  readonly noise?: Readonly<Record<string, Omit<LinkCondition, 'cut' | 'delayMs'>>>
  /** If set, actors' messages are datagrams. I/O ports model TCP and UDP themselves. */
  readonly sendsDatagrams?: true
  /** The machines that have no power. Their threads are paused, so nothing else has to treat them differently. */
  readonly unpowered?: readonly string[]
}

export const noFaults: NetworkFaults = { cut: [], slowMs: {} }

/**
 * Converts link conditions to `NetworkFaults`. Without any conditions it returns the `noFaults` constant, so callers
 * can compare by identity.
 */
export function networkFaultsOf(
  links: Readonly<Record<string, LinkCondition>>,
  transport: LinkTransport = 'connections'
): NetworkFaults {
  const all = Object.entries(links)
  if (all.length === 0) return noFaults
  return {
    cut: all.flatMap(([linkKey, { cut }]) => (cut === true ? [linkKey] : [])),
    slowMs: Object.fromEntries(
      all.flatMap(([linkKey, { delayMs }]) => (delayMs === undefined ? [] : [[linkKey, delayMs]]))
    ),
    noise: Object.fromEntries(
      all.flatMap(([linkKey, { cut: _, delayMs: __, ...noise }]) =>
        Object.keys(noise).length > 0 ? [[linkKey, noise]] : []
      )
    ),
    ...(transport === 'datagrams' && { sendsDatagrams: true })
  }
}

const linksCache = new WeakMap<NetworkFaults, ReadonlyMap<string, LinkCondition>>()

/** The links that have a fault, by `from>to`. */
export function linkConditionsOf(faults: NetworkFaults): ReadonlyMap<string, LinkCondition> {
  return linksCache.getOrInsertComputed(faults, () => {
    const links = new Map<string, LinkCondition>(Object.entries(faults.noise ?? {}))
    for (const [linkKey, delayMs] of Object.entries(faults.slowMs))
      if (delayMs > 0) links.set(linkKey, { ...links.get(linkKey), delayMs })
    for (const linkKey of faults.cut) links.set(linkKey, { ...links.get(linkKey), cut: true })
    return links
  })
}
