// Applies the active link faults to the network of a simulated world.

import type { LinkCondition } from '../actor/index.js'
import type { World } from './world.js'

/** Applies the conditions in `links`, whose keys are `from>to`, and heals all other links. */
export function setLinkConditions(world: World, links: Readonly<Record<string, LinkCondition>>): void {
  const { network } = world
  // Links are created on first use, so make sure that the affected ones exist.
  for (const direction of Object.keys(links)) network.machineLink(...(direction.split('>') as [string, string]))
  for (const machineLink of network.machineLinks()) {
    const {
      cut,
      delayMs = 0,
      jitterMs = 0,
      loss = 0,
      duplicate = 0,
      reorder = 0
    } = links[`${machineLink.from}>${machineLink.to}`] ?? {}
    Object.assign(machineLink, {
      slowFactor: 1,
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
