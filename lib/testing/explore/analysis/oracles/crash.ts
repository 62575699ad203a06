// Detects an operator that exits on its own, or logs a panic that its framework caught. Exiting after losing leadership
// is correct.

import { type CrashReport, findPanics, findUncaughtException } from '../crash-reports.js'
import type { Reference } from '../fault-free-reference.js'
import type { NormalizedRun } from '../normalized-run.js'
import { type Oracle, type Symptom, symptomId } from '../oracle.js'
import type { OperatorExit, RecordedRun, RecordedStep } from '../recorded-run.js'

const lineLengthMax = 200
const idLengthMax = 60

/** Matches the errors that no program causes on purpose, such as a nil pointer dereference. No fault excuses them. */
export const programmingErrorPattern =
  /runtime error: |entry in nil map|TypeError: Cannot |AttributeError: |NullPointerException/

/** Errors earlier in the output were handled. */
export const endsWithProgrammingError = (output: string): boolean =>
  programmingErrorPattern.test(/^panic: .*/m.exec(output)?.[0] ?? output.trimEnd().split('\n').at(-1) ?? '')

export const crashOracle: Oracle = ({ reference, normalized, step, phase, fault }) => {
  const { plan, startupExits = [] } = normalized.run
  if (plan?.kind === 'restart' && phase !== (step.restart ?? step)) return []
  const cured = startupExits
    .slice(reference.runs[0]?.startupExits?.length)
    .filter(exit => fault !== undefined && exit.step === step.name)
  const note = { excuse: 'The operator exited at startup, and a restart cured that.' }
  const notes = cured.map(exit => ({ ...exitSymptom(normalized, exit), ...note }))
  return [...findCrashSymptoms(reference, normalized, step, plan !== undefined), ...notes]
}

function symptomOf({ names }: NormalizedRun, title: string, report: CrashReport | undefined): Symptom {
  const line = report && names.withoutSecrets(report.message).slice(0, lineLengthMax)
  // Leave numbers and quoted text out of the id, because they vary between runs.
  const cause = (line ?? 'exit').replace(/^panic: |\[recovered.*|["'{].*|0x\w+|\d+|:/g, '')
  const id = symptomId('crash', cause.toLowerCase().slice(0, idLengthMax))
  const symptom = { oracle: 'crash', id, rank: 'process', title, line: line ?? title, mayHeal: false } as const
  const name = report?.functionName?.replace(/.*\//, '')
  return name === undefined ? symptom : { ...symptom, id: symptomId(id, name), title: `${title} in ${name}` }
}

function exitSymptom(normalized: NormalizedRun, { output, signal, code }: OperatorExit): Symptom {
  const report = findPanics(output).at(-1) ?? findUncaughtException(output)
  return symptomOf(normalized, `The operator crashes (${signal ?? `exit code ${code}`})`, report)
}

/**
 * Returns the crash or the panics of a step. `isPerturbed` means that the run had a fault, or different steps than the
 * reference.
 */
export function findCrashSymptoms(
  reference: Reference,
  normalized: NormalizedRun,
  step: RecordedStep,
  isPerturbed: boolean
): Symptom[] {
  const { run } = normalized
  const exit = run.exits.find(candidate => candidate.step === step.name && !isAfterLostLease(run, candidate))
  if (exit !== undefined) return [exitSymptom(normalized, exit)]
  // The log does not identify the step or the process, so it is checked only at the last step of a run without exits.
  if (run.exits.length > 0 || step !== run.steps.at(-1)) return []
  const panicsIn = ({ log, startupExits = [] }: RecordedRun): Symptom[] =>
    findPanics(log)
      .filter(({ message }) => !startupExits.some(({ output }) => output.includes(message)))
      .map(report => symptomOf(normalized, 'The operator panics', report))
  // A panic that also occurs in every reference run was not caused by the fault.
  const isUsual = ({ id }: Symptom): boolean =>
    reference.runs.every(other => panicsIn(other).some(panic => panic.id === id))
  return [...new Map(panicsIn(run).map(panic => [panic.id, panic])).values()].filter(
    panic => !isPerturbed || !isUsual(panic)
  )
}

function isAfterLostLease({ plan, fired, deposed }: RecordedRun, { step, user, output }: OperatorExit): boolean {
  // With HTTP/2, a `silent` fault also blocks Lease renewals, which share the watch connection.
  const isCutOff = plan?.kind === 'silent' && step === fired?.step && findPanics(output).length === 0
  return (isCutOff || user === deposed?.user) && !endsWithProgrammingError(output)
}
