// The `slow` fault delays the traffic between machines or pods.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../kind.js'
import { durationMsMax } from '../options.js'
import { imposeOnLinks } from '../traffic.js'
import { between, forOf, sidesOf } from '../words.js'
import { type OneWay, oneWay } from './link-options.js'
import { linkWarnings } from './link-warnings.js'

export const slow: FaultKind<'slow', { readonly delayMs: number; readonly jitterMs?: number } & OneWay> = {
  name: 'slow',
  summary: 'delay the traffic of machines or pods',
  takes: 'link',
  options: {
    delayMs: { type: 'duration', flag: 'by', help: 'the delay added to each message', min: 0.001, max: durationMsMax, default: 50 },
    jitterMs: { type: 'duration', flag: 'jitter', help: 'add a random delay of up to this much', min: 0.001, max: durationMsMax },
    oneWay
  },
  draws: { options: [{ delayMs: 5 }, { delayMs: 50 }, { delayMs: 150 }, { delayMs: 20, jitterMs: 80 }] },
  warnings: linkWarnings,
  impose(conditions, { fault: { delayMs, jitterMs }, hit }) {
    imposeOnLinks(conditions, hit, { delayMs, ...(jitterMs !== undefined && { jitterMs }) })
  },
  done({ fault, hit }) {
    const { delayMs, jitterMs } = fault
    const whom = fault.oneWay === true ? `traffic from ${sidesOf(hit).join(' to ')}` : sidesOf(hit).join(' and ')
    const most = jitterMs === undefined ? '' : ` to ${formatDuration(delayMs + jitterMs)}`
    return `slowed ${whom} by ${formatDuration(delayMs)}${most}${forOf(fault)}`
  },
  sentence(fault) {
    const { targets, delayMs, jitterMs } = fault
    const what =
      fault.oneWay === true ? `traffic from ${targets[0]} to ${targets[1] ?? 'all others'}` : `the link between ${between(fault)}`
    return `You slow ${what} by ${delayMs}${jitterMs === undefined ? '' : ` to ${delayMs + jitterMs}`} ms`
  }
}
