// Finds the errors that an operator keeps logging without any fault. Its reference then lacks the work that fails, so
// a pass would say nothing about that work.

import { memoizeByObject, truncateToWidth } from '../../../runtime/std/index.js'
import { findingId } from '../../../tools/findings/index.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import { type Finding, findingWithoutFault } from './findings.js'
import type { RecordedRun } from './recorded-run.js'

const repeatsMin = 3
const lineLengthMax = 4_000
const messageLengthMax = 400
// biome-ignore lint/suspicious/noControlCharactersInRegex: Colors begin with an escape character.
const colorPattern = /\x1b\[[\d;]*m/g
/** These match the level as a field, as klog's prefix, and as a word before the message. */
const levelPatterns = [
  /\b(?:level|levelname|lvl|severity)"?[:=] ?"?([a-z]+|[1-6]0)/i,
  /^([IWEF])\d{4} .*?\] /,
  /^.{0,100}?(?:\b(TRACE|DEBUG?|INFO|WARN(?:ING)?|ERROR?|SEVERE|FATAL|LEVEL)\b|\t(debug|info|warn|error)\t)/
]
const errorLevelPattern = /^(e|f|severe|crit|[56]0)/i
/** A line without a level is judged by its words. The lines of a stack trace are indented, or have no spaces. */
const errorWordPattern =
  /^(?!\s)(?=.* ).*(?<!\b(?:0|no|without) )(error|exception|failed|cannot|could not|unable to|ENOENT)\b(?!"?[:=] ?(0|null|<nil>|None|false|""))/i
const messagePatterns = [/\berr(?:or)?"?[:=] ?"((?:[^"\\]|\\.)+)/, /\b(?:msg|message)"?[:=] ?"((?:[^"\\]|\\.)+)/]
/** Conflicts are part of normal work. This is the API server's text. */
const conflictText = 'the object has been modified'

function errorIn(line: string): string | undefined {
  const level = levelPatterns.map(pattern => pattern.exec(line)).find(match => match !== null)
  const isError = level === undefined ? errorWordPattern.test(line) : errorLevelPattern.test(level[1] ?? level[2] ?? '')
  if (!isError || line.includes(conflictText)) return undefined
  const field = messagePatterns.map(pattern => pattern.exec(line)?.[1]).find(text => text !== undefined)
  return field?.replaceAll('\\"', '"') ?? line.replace(level?.[0] ?? '', '').replace(/^[\s\]:]+/, '')
}

/** Groups a run's error messages by an id, which leaves out what varies: random names, and words with digits. */
function errorsOf(reference: Reference, run: RecordedRun): Map<string, string[]> {
  const normalized = normalizeRun(reference, run)
  const errors = new Map<string, string[]>()
  for (const line of normalized.names.withoutSecrets(run.log).replace(colorPattern, '').split(/\r?\n/)) {
    const message = errorIn(line.slice(0, lineLengthMax))
    if (message === undefined || normalized.isIgnoredByUser(message)) continue
    const words = normalized.names.normalizeName(message.replace(/\/kabuki[^\s/]*/g, '')).match(/\b[a-z]+\b/gi) ?? []
    errors.getOrInsert(findingId('error', words.join(' ').toLowerCase()), []).push(message)
  }
  return errors
}

const referenceErrorsOf = memoizeByObject((reference: Reference) => reference.runs.map(run => errorsOf(reference, run)))

/**
 * Returns the errors that every reference run logs. Many of them end when the pods are ready, so each is unconfirmed
 * until it also shows in one of `lateRuns`. Their logs begin after a restarted operator has settled.
 */
export function findLoggedErrors(reference: Reference, lateRuns: readonly RecordedRun[]): Finding[] {
  const [first = [], ...others] = referenceErrorsOf(reference)
  const lateErrors = lateRuns.map(run => errorsOf(reference, run))
  return [...first].flatMap(([id, messages]): Finding | [] => {
    if (!others.every(errors => errors.has(id))) return []
    const late =
      lateRuns[
        lateErrors.findIndex(errors => errors.has(id) && (errors.get(id)?.length ?? 0) + messages.length >= repeatsMin)
      ]
    const message = truncateToWidth(messages[0] as string, messageLengthMax)
    const title = `Without any fault, the operator ${late === undefined ? 'logs' : 'keeps logging'}: ${message}`
    const details = {
      id,
      title,
      oracle: 'reference',
      lines: [message],
      run: late ?? (reference.runs[0] as RecordedRun)
    } as const
    const finding = findingWithoutFault(details, reference.runs.length)
    return late === undefined
      ? { ...finding, verdict: 'unconfirmed' }
      : { ...finding, why: adviceFor(message), isBlocked: true }
  })
}

export const inClusterAdvice = (log: string): string[] =>
  /serviceaccount\/\w+: no such file/.test(log) ? ["The operator looks for a pod's token. Pass --in-cluster."] : []

const adviceFor = (message: string): string =>
  [
    'The work that fails is not tested, so the run cannot pass.',
    ...inClusterAdvice(message),
    'Fix the cause. If you expect this error, put its id in an --accept file, or pass a part of its text to --ignore.'
  ].join(' ')
