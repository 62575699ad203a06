// The `jump` fault moves a machine's clocks forward, so its timers and deadlines fire at once. The clock stays ahead
// until healed.

import { formatDuration, getOwn, setOwn } from '../../runtime/std/index.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatNames, formatUntil } from '../message-formatting.js'
import { clockOffsetMsMax } from './clock-limits.js'
import { clockMisses } from './clock-misses.js'

export const jump: FaultKind<'jump', { readonly byMs: number }> = {
  name: 'jump',
  summary: 'make the clock of a machine jump forward, so that its timers fire',
  targetType: 'machine',
  options: {
    byMs: { type: 'duration', flag: 'by', help: 'how far to jump', min: 1, max: clockOffsetMsMax, isRequired: true }
  },
  random: { options: [500, 5_000, 20_000].map(byMs => ({ byMs })) },
  misses: clockMisses,
  addConditions({ clocks }, { id, fault, hit }) {
    for (const machine of hit.machines)
      setOwn(clocks, machine, {
        ...getOwn(clocks, machine),
        jumps: { ...getOwn(clocks, machine)?.jumps, [id]: fault.byMs }
      })
  },
  resultMessage: resolved =>
    `the clock of ${formatNames(resolved.hit.machines)} jumped by ${formatDuration(resolved.fault.byMs)}, and stays ahead ${formatUntil(resolved)}`,
  sentence: ({ targets, byMs }) => `You make the clock of ${targets[0]} jump by ${formatDuration(byMs)}`
}
