// The `skew` fault shifts a machine's time of day. As on a real machine, timers keep their durations.

import { formatDuration, getOwn, setOwn } from '../../runtime/std/index.js'
import { clamped } from '../conditions.js'
import { FaultError } from '../fault.js'
import type { FaultKind } from '../kind.js'
import { namesOf, untilOf } from '../words.js'
import { offMsMax } from './clock-limits.js'
import { clockWarnings } from './clock-warnings.js'

const offBy = (byMs: number): string => `${formatDuration(Math.abs(byMs))} ${byMs < 0 ? 'behind' : 'ahead'}`

export const skew: FaultKind<'skew', { readonly byMs: number }> = {
  name: 'skew',
  summary: 'set the time of day of a machine ahead or back',
  takes: 'machine',
  options: {
    byMs: { type: 'duration', flag: 'by', help: 'how far ahead; -5m sets it back', min: -offMsMax, max: offMsMax, isRequired: true }
  },
  check({ byMs }) {
    if (byMs === 0) throw new FaultError('a skew of 0 changes nothing: `kabuki chaos heal` resets a clock', ['by'])
  },
  draws: { options: [-300_000, -5_000, 5_000, 300_000].map(byMs => ({ byMs })) },
  warnings: clockWarnings,
  impose({ clocks }, { fault, hit }) {
    for (const machine of hit.machines)
      setOwn(clocks, machine, {
        ...getOwn(clocks, machine),
        skewMs: clamped((getOwn(clocks, machine)?.skewMs ?? 0) + fault.byMs, -offMsMax, offMsMax)
      })
  },
  done: aimed => `the clock of ${namesOf(aimed.hit.machines)} is ${offBy(aimed.fault.byMs)} ${untilOf(aimed)}`,
  sentence: ({ targets, byMs }) => `You set the clock of ${targets[0]} ${offBy(byMs)}`
}
