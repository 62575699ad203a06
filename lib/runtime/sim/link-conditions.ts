// Applies the active link faults to the network of a simulated world.

import type { LinkCondition } from '../actor/index.js'
import type { World } from './world.js'

/** Applies the conditions in `links`, whose keys are `from>to`, and heals all other links. */
export function setLinks(world: World, links: Readonly<Record<string, LinkCondition>>): void {
  const { network } = world
  // Links are created on first use, so make sure that the affected ones exist.
  for (const way of Object.keys(links)) network.lane(...(way.split('>') as [string, string]))
  for (const lane of network.lanes()) {
    const { cut, delayMs = 0, jitterMs = 0, loss = 0, duplicate = 0, reorder = 0 } = links[`${lane.from}>${lane.to}`] ?? {}
    Object.assign(lane, { slow: 1 + (delayMs * 1000) / lane.baseUs, jitterUs: jitterMs * 1000, loss, duplicate, reorder })
    if (cut === true) lane.cut = true
    else network.heal(lane)
  }
  world.observation?.survey()
}
