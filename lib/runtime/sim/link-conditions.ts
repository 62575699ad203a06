// Applies the active link faults to the network of a simulated world.

import type { LinkCondition } from '../actor/index.js'
import type { World } from './world.js'

/**
 * Applies the conditions in `links`, whose keys are `from>to`, and heals all other links. The links in `stalled` lose
 * their messages too (see `stalledLinksOf`).
 */
export function setLinkConditions(
  world: World,
  links: Readonly<Record<string, LinkCondition>>,
  stalled: readonly string[] = []
): void {
  const { network } = world
  const stalledLinks = new Set(stalled)
  // Links are created on first use, so make sure that the affected ones exist.
  for (const direction of [...Object.keys(links), ...stalled])
    network.machineLink(...(direction.split('>') as [string, string]))
  for (const machineLink of network.machineLinks()) {
    const linkKey = `${machineLink.from}>${machineLink.to}`
    const { cut, delayMs = 0, jitterMs = 0, loss = 0, duplicate = 0, reorder = 0 } = links[linkKey] ?? {}
    Object.assign(machineLink, {
      isStalled: stalledLinks.has(linkKey),
      addedDelayUs: delayMs * 1000,
      jitterUs: jitterMs * 1000,
      loss,
      duplicate,
      reorder
    })
    if (cut === true) machineLink.cut = true
    else network.heal(machineLink)
  }
  world.observerFeed?.reportFaultState()
}
