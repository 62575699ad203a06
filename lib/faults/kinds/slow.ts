// The `slow` fault delays the traffic between machines or pods.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { addLinkConditions } from '../link-fault-effects.js'
import { formatLinkEnds, formatSides, formatUntil } from '../message-formatting.js'
import { durationMsMax } from '../options.js'
import { firstPacketWarnings, linkMisses, nodePortMisses } from './link-misses.js'
import { type OneWayOptions, oneWay } from './link-options.js'

export const slow: FaultKind<'slow', { readonly delayMs: number; readonly jitterMs?: number } & OneWayOptions> = {
  name: 'slow',
  summary: 'delay the traffic of machines or pods',
  targetType: 'link',
  traits: ['delaying'],
  options: {
    delayMs: {
      type: 'duration',
      flag: 'by',
      help: 'the delay added to each message',
      min: 0.001,
      max: durationMsMax,
      default: 50
    },
    jitterMs: {
      type: 'duration',
      flag: 'jitter',
      help: 'add a random delay of up to this much',
      min: 0.001,
      max: durationMsMax
    },
    oneWay
  },
  random: {
    options: [
      { delayMs: 5 },
      { delayMs: 50 },
      { delayMs: 150 },
      { delayMs: 20, jitterMs: 80 },
      { delayMs: 200, jitterMs: 400 }
    ]
  },
  misses: (resolved, topology) => [...linkMisses(resolved, topology), ...nodePortMisses(resolved, topology)],
  warnings: firstPacketWarnings,
  addConditions(conditions, { fault: { delayMs, jitterMs }, hit }) {
    addLinkConditions(conditions, hit, { delayMs, ...(jitterMs !== undefined && { jitterMs }) })
  },
  resultMessage({ id, fault, hit }) {
    const { delayMs, jitterMs } = fault
    const subject =
      fault.oneWay === true ? `traffic from ${formatSides(hit).join(' to ')}` : formatSides(hit).join(' and ')
    const upperBound = jitterMs === undefined ? '' : ` to ${formatDuration(delayMs + jitterMs)}`
    return `slowed ${subject} by ${formatDuration(delayMs)}${upperBound} ${formatUntil({ id, fault, hit })}`
  },
  sentence(fault) {
    const { targets, delayMs, jitterMs } = fault
    const subject =
      fault.oneWay === true
        ? `traffic from ${targets[0]} to ${targets[1] ?? 'all others'}`
        : `the link between ${formatLinkEnds(fault)}`
    return `You slow ${subject} by ${delayMs}${jitterMs === undefined ? '' : ` to ${delayMs + jitterMs}`} ms`
  }
}
