// The `jump` fault moves a machine's clocks forward, so its timers and deadlines fire at once. The clock stays ahead until healed.

import { formatDuration, getOwn, setOwn } from '../../runtime/std/index.js'
import type { FaultKind } from '../kind.js'
import { namesOf, untilOf } from '../words.js'
import { offMsMax } from './clock-limits.js'
import { clockWarnings } from './clock-warnings.js'

export const jump: FaultKind<'jump', { readonly byMs: number }> = {
  name: 'jump',
  summary: 'make the clock of a machine jump forward, so that its timers fire',
  takes: 'machine',
  options: { byMs: { type: 'duration', flag: 'by', help: 'how far to jump', min: 1, max: offMsMax, isRequired: true } },
  draws: { options: [500, 5_000, 20_000].map(byMs => ({ byMs })) },
  warnings: clockWarnings,
  impose({ clocks }, { id, fault, hit }) {
    for (const machine of hit.machines)
      setOwn(clocks, machine, { ...getOwn(clocks, machine), jumps: { ...getOwn(clocks, machine)?.jumps, [id]: fault.byMs } })
  },
  done: aimed =>
    `the clock of ${namesOf(aimed.hit.machines)} jumped by ${formatDuration(aimed.fault.byMs)}, and stays ahead ${untilOf(aimed)}`,
  sentence: ({ targets, byMs }) => `You make the clock of ${targets[0]} jump by ${formatDuration(byMs)}`
}
