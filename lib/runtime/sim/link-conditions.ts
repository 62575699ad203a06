// Link conditions in a simulated world: makes its lanes as the faults in force have them.

import type { LinkCondition } from '../actor/index.js'
import type { World } from './world.js'

/** `links`: by `from>to`. Every other lane is mended. */
export function setLinks(world: World, links: Readonly<Record<string, LinkCondition>>): void {
  const { network } = world
  // A lane is made when it is first named.
  for (const way of Object.keys(links)) network.lane(...(way.split('>') as [string, string]))
  for (const lane of network.lanes()) {
    const { cut, delayMs = 0, jitterMs = 0, loss = 0, duplicate = 0, reorder = 0 } = links[`${lane.from}>${lane.to}`] ?? {}
    Object.assign(lane, { slow: 1 + (delayMs * 1000) / lane.baseUs, jitterUs: jitterMs * 1000, loss, duplicate, reorder })
    if (cut === true) lane.cut = true
    else network.heal(lane)
  }
  world.observation?.survey()
}
