// The `drift` fault makes a machine's clocks run fast or slow, along with all its timers and deadlines.

import { getOwn, setOwn } from '../../runtime/std/index.js'
import { clamp } from '../combined-fault-effects.js'
import { FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatNames, formatUntil } from '../message-formatting.js'
import { clockRateMax, clockRateMin } from './clock-limits.js'
import { clockMisses } from './clock-misses.js'

export const drift: FaultKind<'drift', { readonly rate: number }> = {
  name: 'drift',
  summary: 'make the clock and the timers of a machine run fast or slow',
  targetType: 'machine',
  options: {
    rate: {
      type: 'number',
      flag: 'rate',
      help: 'the speed of the clock: 2 is twice as fast, 0.5 is half as fast',
      min: clockRateMin,
      max: clockRateMax,
      isRequired: true
    }
  },
  check({ rate }) {
    if (rate === 1) throw new FaultError('a rate of 1 changes nothing: `kabuki chaos heal` resets a clock', ['rate'])
  },
  random: { options: [0.2, 0.5, 2, 5].map(rate => ({ rate })) },
  misses: clockMisses,
  addConditions({ clocks }, { fault: { rate }, hit }) {
    for (const machine of hit.machines)
      setOwn(clocks, machine, {
        ...getOwn(clocks, machine),
        rate: clamp((getOwn(clocks, machine)?.rate ?? 1) * rate, clockRateMin, clockRateMax)
      })
  },
  resultMessage: resolved =>
    `the clock of ${formatNames(resolved.hit.machines)} runs at ${resolved.fault.rate} times its speed ${formatUntil(resolved)}`,
  sentence: ({ targets, rate }) => `You make the clock of ${targets[0]} run at ${rate} times its speed`
}
