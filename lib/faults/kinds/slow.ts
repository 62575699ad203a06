// slow: what machines send each other arrives later.

import { formatDuration } from '../../runtime/std/index.js'
import type { FaultKind } from '../kind.js'
import { durationMsMax } from '../options.js'
import { between, forOf, sidesOf } from '../words.js'

export const slow: FaultKind<'slow', { readonly delayMs: number }> = {
  name: 'slow',
  summary: 'slow the messages between machines; not connections of pods',
  takes: 'link',
  options: {
    delayMs: { type: 'duration', flag: 'by', help: 'what is sent arrives that much later', min: 0.001, max: durationMsMax, default: 50 }
  },
  refusal({ hit }, { machines }) {
    const nodes = new Set(machines.filter(({ isNode }) => isNode).map(({ name }) => name))
    if (hit.sides[1].length === 0 || !hit.sides.flat().every(name => nodes.has(name))) return undefined
    return `${sidesOf(hit).join(' and ')} exchange no messages, and connections of pods cannot be slowed: name one of them alone`
  },
  impose({ links }, { fault: { delayMs }, hit }) {
    for (const way of hit.ways) links[way] = { ...links[way], delayMs }
  },
  done: ({ fault, hit }) => `slowed ${sidesOf(hit).join(' and ')} by ${formatDuration(fault.delayMs)}${forOf(fault)}`,
  sentence: fault => `You slow the link between ${between(fault)} by ${fault.delayMs} ms`
}
