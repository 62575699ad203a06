// The `cut` fault blocks all traffic between machines or pods. Unlike in a partition, new connections fail immediately.

import type { FaultKind } from '../fault-kind-definition.js'
import { addLinkConditions } from '../link-fault-effects.js'
import { formatLinkEnds, formatSides, formatUntil } from '../message-formatting.js'
import { linkMisses } from './link-misses.js'
import { oneWay } from './link-options.js'

export const cut: FaultKind<'cut', { readonly oneWay?: boolean }> = {
  name: 'cut',
  summary: 'cut off machines or pods, so that new connections fail',
  targetType: 'link',
  traits: ['outage', 'diagnosed', 'silencing'],
  supportsExternalNodes: true,
  options: { oneWay },
  misses: linkMisses,
  addConditions: (conditions, { hit }) => addLinkConditions(conditions, hit, { cut: true }),
  resultMessage({ id, fault, hit }) {
    const [first, other] = formatSides(hit)
    return `${fault.oneWay === true ? `cut traffic from ${first} to ${other}` : `cut ${first} off from ${other}`} ${formatUntil({ id, fault, hit })}`
  },
  sentence(fault) {
    const [first, other] = fault.targets
    if (fault.oneWay === true) return `You cut traffic from ${first} to ${other ?? 'all others'}`
    return other === undefined
      ? `You cut ${first} off from all others`
      : `You cut the link between ${formatLinkEnds(fault)}`
  }
}
