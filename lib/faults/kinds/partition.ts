// The `partition` fault silently drops all traffic between machines or pods. Clients get no error, so they wait until
// the fault is healed or they time out.

import type { FaultKind } from '../fault-kind-definition.js'
import { addLinkConditions, isPodLink } from '../link-fault-effects.js'
import { formatSides, formatUntil } from '../message-formatting.js'
import { linkMisses } from './link-misses.js'
import { type OneWayOptions, oneWay } from './link-options.js'

export const partition: FaultKind<'partition', OneWayOptions> = {
  name: 'partition',
  summary: 'drop all traffic of machines or pods, so that clients hang',
  targetType: 'link',
  traits: ['outage', 'diagnosed', 'noun'],
  supportsExternalNodes: true,
  options: { oneWay },
  misses: linkMisses,
  addConditions(conditions, { hit }) {
    addLinkConditions(conditions, hit, { cut: true, silent: true })
    if (hit.sides[1].length > 0 || isPodLink(hit)) return
    const { links } = conditions
    const isolated = new Set(hit.sides[0])
    for (const linkKey of hit.ways) {
      const link = links[linkKey]
      links[linkKey] = {
        ...link,
        isolates: linkKey.split('>').filter(machine => isolated.has(machine) || link?.isolates?.includes(machine))
      }
    }
  },
  resultMessage({ id, fault, hit }) {
    const [first, other] = formatSides(hit)
    return `${fault.oneWay === true ? `dropping traffic from ${first} to` : `partitioned ${first} from`} ${other} ${formatUntil({ id, fault, hit })}`
  },
  sentence: ({ targets: [first, other = 'all others'], oneWay }) =>
    oneWay === true ? `You drop traffic from ${first} to ${other}` : `You partition ${first} from ${other}`
}
