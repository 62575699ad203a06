// The `cut` fault blocks all traffic between machines or pods. Unlike in a partition, new connections fail immediately.

import type { FaultKind } from '../kind.js'
import { imposeOnLinks } from '../traffic.js'
import { between, forOf, sidesOf } from '../words.js'
import { oneWay } from './link-options.js'
import { linkWarnings } from './link-warnings.js'

export const cut: FaultKind<'cut', { readonly oneWay?: boolean }> = {
  name: 'cut',
  summary: 'cut off machines or pods, so that new connections fail',
  takes: 'link',
  reachesForeign: true,
  options: { oneWay },
  warnings: linkWarnings,
  impose: (conditions, { hit }) => imposeOnLinks(conditions, hit, { cut: true }),
  done({ fault, hit }) {
    const [one, other] = sidesOf(hit)
    return `${fault.oneWay === true ? `cut traffic from ${one} to ${other}` : `cut ${one} off from ${other}`}${forOf(fault)}`
  },
  sentence(fault) {
    const [one, other] = fault.targets
    if (fault.oneWay === true) return `You cut traffic from ${one} to ${other ?? 'all others'}`
    return other === undefined ? `You cut ${one} off from all others` : `You cut the link between ${between(fault)}`
  }
}
