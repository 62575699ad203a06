// Detects a command in a pod that is skipped, or that runs more often than in the reference. This may be the only sign of a bug.

import { idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'
import type { Executions } from '../reading.js'

const never: Executions = { pods: 0, times: 0 }
/** A command that runs more often than this in one reference step is treated as polling, and is not checked. */
const timesMax = 2
/** If a step lasts this much longer than in the reference, operator timers may fire that never fired in the reference. */
const overtimeMs = 30_000

export const commands: Oracle = context => {
  const { reading, step, phase, expected, isAfterUnseen } = context
  if (isAfterUnseen) return []
  const usual = phase === step ? expected.samples.map(sample => sample.reading.commands(sample.step)) : [new Map<string, Executions>()]
  const ran = reading.commands(phase)
  return [...new Set([...(usual[0]?.keys() ?? []), ...ran.keys()])].flatMap((command): Symptom[] => {
    const { pods, times } = ran.get(command) ?? never
    const usually = usual.map(its => its.get(command) ?? never)
    const most = Math.max(...usually.map(one => one.times))
    const symptom = (what: string, title: string, rest: Partial<Symptom>): Symptom[] => [
      { oracle: 'commands', id: idOf(what, command), rank: 'effect', title, line: title, mayHeal: false, ...rest }
    ]
    if (most > timesMax) return []
    if (usually.every(one => one.pods > pods))
      return symptom('not-run', `A command is not run: ${command}`, { mayHeal: true, harm: () => `missing command: ${command}` })
    if (times <= most || isRoutine(context, command)) return []
    return symptom('also-run', `A command is run too often: ${command}`, { excuse: excuseOf(context, most > 0), harm: () => command })
  })
}

/**
 * Returns whether the command runs repeatedly or irregularly even without a fault. Such a command is a query, or is
 * meant to be repeated.
 */
function isRoutine({ reference }: StepContext, command: string): boolean {
  return [...reference.steps.values()]
    .map(({ samples }) => samples.map(({ reading, step }) => reading.commands(step).get(command)?.times ?? 0))
    .some(times => times.some(count => count > 1 || count !== times[0]))
}

function excuseOf({ fault, isStepOfFault, phase, expected }: StepContext, isRunAnyway: boolean): string | undefined {
  if (isRunAnyway) return 'Running a command and recording that it ran cannot be atomic, so a command must be safe to repeat.'
  if (phase.silenceMs >= overtimeMs && phase.ms - expected.samples[0].step.ms >= overtimeMs)
    return 'The operator may run this command on a timer.'
  return isStepOfFault && (fault === 'old-list' || fault === 'drift') ? 'The command was right for the state that it saw.' : undefined
}
