// The `partition` fault silently drops all traffic between machines or pods. Clients get no error, so they wait until
// the fault is healed or they time out.

import type { FaultKind } from '../kind.js'
import { imposeOnLinks, isPodLink } from '../traffic.js'
import { forOf, sidesOf } from '../words.js'
import { type OneWay, oneWay } from './link-options.js'
import { linkWarnings } from './link-warnings.js'

export const partition: FaultKind<'partition', OneWay> = {
  name: 'partition',
  summary: 'drop all traffic of machines or pods, so that clients hang',
  takes: 'link',
  reachesForeign: true,
  options: { oneWay },
  warnings: linkWarnings,
  impose(conditions, { hit }) {
    imposeOnLinks(conditions, hit, { cut: true, silent: true })
    if (hit.sides[1].length > 0 || isPodLink(hit)) return
    const { links } = conditions
    const isolated = new Set(hit.sides[0])
    for (const way of hit.ways) {
      const link = links[way]
      links[way] = { ...link, isolates: way.split('>').filter(machine => isolated.has(machine) || link?.isolates?.includes(machine)) }
    }
  },
  done({ fault, hit }) {
    const [one, other] = sidesOf(hit)
    return `${fault.oneWay === true ? `dropping traffic from ${one} to` : `partitioned ${one} from`} ${other}${forOf(fault)}`
  },
  sentence: ({ targets: [one, other = 'all others'], oneWay }) =>
    oneWay === true ? `You drop traffic from ${one} to ${other}` : `You partition ${one} from ${other}`
}
