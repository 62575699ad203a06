// Detects an operator that exits on its own, or logs a panic that its framework caught. Exiting after losing leadership is correct.

import type { Reference } from '../fault-free-reference.js'
import type { NormalizedRun } from '../normalized-run.js'
import { type Oracle, type Symptom, symptomId } from '../oracle.js'
import type { OperatorExit, RecordedRun, RecordedStep } from '../recorded-run.js'

const lineLengthMax = 200
const idLengthMax = 60
/** Matches the panics of Go, controller-runtime, client-go and Rust. */
const panicPattern = /^(?:panic|fatal error): .*|Observed a panic.*|^thread '[^']*' .*panicked at .*/m
/** Matches uncaught exceptions in Python, Node and Java. */
const uncaughtExceptionPattern = /^(?:Exception in thread "[^"]*" )?[\w.]*(?:Error|Exception)\b.*/gm

export const crashOracle: Oracle = ({ reference, normalized, step, phase, fault }) => {
  const { plan, exits } = normalized.run
  if (plan?.kind === 'restart' && phase !== (step.restart ?? step)) return []
  const isAtStart = fault === 'read' && step.role === 'start' && exits.length === 1
  const noteReason = isAtStart ? 'An operator may exit if a read fails at startup. It is restarted.' : undefined
  return findCrashSymptoms(reference, normalized, step, plan !== undefined).map(symptom => ({ ...symptom, excuse: noteReason }))
}

/**
 * Returns the crash or panic of a step, if any. `isPerturbed` means that the run had a fault, or different steps than
 * the reference.
 */
export function findCrashSymptoms(
  reference: Reference,
  { run, names }: NormalizedRun,
  step: RecordedStep,
  isPerturbed: boolean
): Symptom[] {
  const symptom = (title: string, message: string | undefined): Symptom[] => {
    const line = message && names.withoutSecrets(message).slice(0, lineLengthMax)
    // Leave numbers and quoted text out of the id, because they vary between runs.
    const cause = (line ?? 'exit').replace(/^panic: |\[recovered.*|["'{].*|0x\w+|\d+|:/g, '')
    const id = symptomId('crash', cause.toLowerCase().slice(0, idLengthMax))
    return [{ oracle: 'crash', id, rank: 'process', title, line: line ?? title, mayHeal: false }]
  }
  // With HTTP/2, a `silent` fault also blocks Lease renewals, which share the watch connection. A leader is then right to exit.
  const isCutOff = (exit: OperatorExit): boolean =>
    run.plan?.kind === 'silent' && exit.step === run.fired?.step && !panicPattern.test(exit.output)
  const exits = run.exits.filter(exit => exit.user !== run.deposed?.user && !isCutOff(exit))
  const exit = exits.find(candidate => candidate.step === step.name)
  if (exit !== undefined)
    return symptom(
      `The operator crashes (${exit.signal ?? `exit code ${exit.code}`})`,
      findPanicMessage(exit.output) ?? exit.output.match(uncaughtExceptionPattern)?.at(-1)
    )
  // The log does not identify the step or the process, so it is checked only at the last step of a run without exits.
  if (run.exits.length > 0 || step !== run.steps.at(-1)) return []
  const hasPanic = ({ log }: RecordedRun): boolean => panicPattern.test(log)
  // A panic that also occurs in every reference run was not caused by the fault.
  return hasPanic(run) && (!isPerturbed || !reference.runs.every(hasPanic)) ? symptom('The operator panics', findPanicMessage(run.log)) : []
}

/**
 * Returns the first panic in the log. From a structured log line it takes only the message field, because the other
 * fields vary between runs.
 */
function findPanicMessage(log: string): string | undefined {
  const line = panicPattern.exec(log)?.[0]
  const message = line && /\bpanic"?[:=] ?"([^"]+)/.exec(line)?.[1]
  return message ? `panic: ${message}` : line
}
