// The `skew` fault shifts a machine's time of day. As on a real machine, timers keep their durations.

import { formatDuration, getOwn, setOwn } from '../../runtime/std/index.js'
import { clamp } from '../combined-fault-effects.js'
import { FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatNames, formatUntil } from '../message-formatting.js'
import { clockOffsetMsMax } from './clock-limits.js'
import { clockMisses } from './clock-misses.js'

const formatOffset = (byMs: number): string => `${formatDuration(Math.abs(byMs))} ${byMs < 0 ? 'behind' : 'ahead'}`

export const skew: FaultKind<'skew', { readonly byMs: number }> = {
  name: 'skew',
  summary: 'set the time of day of a machine ahead or back',
  targetType: 'machine',
  options: {
    byMs: {
      type: 'duration',
      flag: 'by',
      help: 'how far to set the clock ahead, such as 5m; -5m sets it back',
      min: -clockOffsetMsMax,
      max: clockOffsetMsMax,
      isRequired: true
    }
  },
  check({ byMs }) {
    if (byMs === 0) throw new FaultError('a skew of 0 changes nothing: `kabuki chaos heal` resets a clock', ['by'])
  },
  random: { options: [-300_000, -5_000, 5_000, 300_000].map(byMs => ({ byMs })) },
  misses: clockMisses,
  addConditions({ clocks }, { fault, hit }) {
    for (const machine of hit.machines)
      setOwn(clocks, machine, {
        ...getOwn(clocks, machine),
        skewMs: clamp((getOwn(clocks, machine)?.skewMs ?? 0) + fault.byMs, -clockOffsetMsMax, clockOffsetMsMax)
      })
  },
  resultMessage: resolved =>
    `the clock of ${formatNames(resolved.hit.machines)} is ${formatOffset(resolved.fault.byMs)} ${formatUntil(resolved)}`,
  sentence: ({ targets, byMs }) => `You set the clock of ${targets[0]} ${formatOffset(byMs)}`
}
