// Detects a command in a pod that is skipped, or that runs more often than in the reference. This may be the only sign
// of a bug.

import type { CommandCounts } from '../normalized-run.js'
import { type Oracle, type StepContext, type Symptom, symptomId } from '../oracle.js'

const neverRun: CommandCounts = { pods: 0, times: 0 }
/** A command that runs more often than this in one reference step is treated as polling, and is not checked. */
const timesMax = 2
/**
 * If a step lasts this much longer than in the reference, operator timers may fire that never fired in the reference.
 */
const overtimeMs = 30_000

export const commandsOracle: Oracle = context => {
  const { normalized, step, phase, expected, isAfterUnseen } = context
  if (isAfterUnseen) return []
  const referenceCommands =
    phase === step
      ? expected.samples.map(sample => sample.normalized.commands(sample.step))
      : [new Map<string, CommandCounts>()]
  const actualCommands = normalized.commands(phase)
  return [...new Set([...(referenceCommands[0]?.keys() ?? []), ...actualCommands.keys()])].flatMap(
    (command): Symptom[] => {
      const { pods, times } = actualCommands.get(command) ?? neverRun
      const referenceCounts = referenceCommands.map(sampleCommands => sampleCommands.get(command) ?? neverRun)
      const referenceTimesMax = Math.max(...referenceCounts.map(counts => counts.times))
      const symptom = (category: string, title: string, overrides: Partial<Symptom>): Symptom[] => [
        {
          oracle: 'commands',
          id: symptomId(category, command),
          rank: 'effect',
          title,
          line: title,
          mayHeal: false,
          ...overrides
        }
      ]
      if (referenceTimesMax > timesMax) return []
      if (referenceCounts.every(counts => counts.pods > pods))
        return symptom('not-run', `A command is not run: ${command}`, {
          mayHeal: true,
          harm: () => `missing command: ${command}`
        })
      if (times <= referenceTimesMax || isRoutine(context, command)) return []
      return symptom('also-run', `A command is run too often: ${command}`, {
        excuse: noteReasonOf(context, referenceTimesMax > 0),
        harm: () => command
      })
    }
  )
}

/**
 * Returns whether the command runs repeatedly or irregularly even without a fault. Such a command is a query, or is
 * meant to be repeated.
 */
function isRoutine({ reference }: StepContext, command: string): boolean {
  return reference.steps
    .values()
    .map(({ samples }) => samples.map(({ normalized, step }) => normalized.commands(step).get(command)?.times ?? 0))
    .some(times => times.some(count => count > 1 || count !== times[0]))
}

function noteReasonOf(
  { fault, isFaultStep, phase, expected }: StepContext,
  isRunInReference: boolean
): string | undefined {
  if (isRunInReference)
    return 'Running a command and recording that it ran cannot be atomic, so a command must be safe to repeat.'
  if (phase.silenceMs >= overtimeMs && phase.ms - expected.samples[0].step.ms >= overtimeMs)
    return 'The operator may run this command on a timer.'
  return isFaultStep && (fault === 'old-list' || fault === 'drift')
    ? 'The command was right for the state that the operator saw.'
    : undefined
}
