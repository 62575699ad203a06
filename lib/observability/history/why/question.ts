// Answers a question as a user asks it: about an object or a target of `kabuki chaos`, now or at an earlier time.

import { formatTime } from '../../../kubernetes/object/index.js'
import { activeFaultsOn, lastChangesOfComponent } from './component-changes.js'
import { componentsAtEnd, parseMoment } from './earlier-moment.js'
import { type ExplainOptions, type Explanation, explain, explainComponent } from './explanation.js'
import type { History } from './history.js'
import { changesToExplain } from './importance.js'
import { describeObject } from './names.js'
import { withEarlierMembers } from './store-members.js'
import { findSubject } from './subject.js'
import { findTargets, selectsByLabel } from './targets.js'
import { formatExplanation, formatTimeOfDay } from './text.js'

export interface Question {
  /** `KIND/NAME`, or a target of `kabuki chaos`. */
  readonly target: string
  readonly namespace?: string | undefined
  /** A time of day in UTC, a timestamp, or a duration before now. */
  readonly at?: string | undefined
  readonly all?: boolean | undefined
}

export interface WhyAnswer extends Explanation {
  /** The answer as `kabuki why` prints it. */
  readonly text: string
}

interface Failure {
  readonly ok: false
  readonly error: string
}

export type QuestionResult<Answer = WhyAnswer> = { readonly ok: true; readonly answer: Answer } | Failure

interface Match {
  readonly ok: true
  readonly name: string
  /** False for a machine or an actor. */
  readonly isObject: boolean
  readonly notes: readonly string[]
}

export interface QuestionOptions extends Omit<ExplainOptions, 'all'> {
  /** What the target matches in the running cluster, for a target that the record alone cannot resolve. */
  readonly matches?: readonly string[] | undefined
}

export type Answerer<Answer> = (
  history: History,
  question: Question,
  options: QuestionOptions
) => QuestionResult<Answer>

export const answerQuestion: Answerer<WhyAnswer> = (history, question, options) =>
  answerAtMoment(history, question, options, answerAtEnd)

/** Lets `answer` see the history and the components as they were at the question's moment. */
export function answerAtMoment<Answer>(
  history: History,
  question: Question,
  options: QuestionOptions,
  answer: Answerer<Answer>
): QuestionResult<Answer> {
  if (question.at === undefined) return answer(history, question, options)
  const { nowMs, matches } = options
  const atMs = parseMoment(question.at.trim(), nowMs)
  if (atMs === undefined)
    return failure(
      `${JSON.stringify(question.at)} is not a time: write 12:00:05, 2025-01-31T12:00:05Z, or 5m for five minutes ago`
    )
  const { sinceMs = nowMs } = history
  if (atMs < sinceMs || Math.floor(atMs / 1000) > nowMs / 1000)
    return failure(
      `${question.at} is outside the record, which runs from ${formatTime(sinceMs)} to ${formatTime(nowMs)}`
    )
  const earlier = history.until(atMs)
  const components = componentsAtEnd(earlier, withEarlierMembers(history, earlier, options.components))
  const result = answer(earlier, question, { components, nowMs: Math.min(atMs, nowMs), matches })
  return result.ok ? result : failure(`at ${formatTimeOfDay(atMs)}, ${result.error}`)
}

const earlierStateLimit = 'At an earlier time, a component counts as running unless a fault had stopped it.'

const failure = (error: string): Failure => ({ ok: false, error })

/** The name of an object begins with its kind. */
const isObject = (name: string): boolean => /^[A-Z]/.test(name)

function answerAtEnd(history: History, question: Question, options: QuestionOptions): QuestionResult {
  const { all } = question
  const match = findMatch(history, question, options)
  if (!match.ok) {
    const id = question.target.trim()
    const fault = history.faults.started.find(({ entry }) => entry.id === id)
    if (fault === undefined) return match
    const noun = fault.entry.isOperation === true ? 'an operation' : 'a fault'
    return failure(`${id} is ${noun}: \`kabuki why --effects ${id}\` shows what followed from it`)
  }
  const explanation = (match.isObject ? explain : explainComponent)(history, match.name, { ...options, all })
  const notes = question.at !== undefined && !isObject(match.name) ? [...match.notes, earlierStateLimit] : match.notes
  const answer = notes.length > 0 ? { ...explanation, note: notes.join(' ') } : explanation
  return { ok: true, answer: { ...answer, text: formatExplanation(answer, { isComplete: all }) } }
}

/** Finds the one object, machine or actor that a question is about. */
export function findMatch(history: History, question: Question, options: QuestionOptions): Match | Failure {
  const { namespace = 'default' } = question
  const target = question.target.trim()
  const subject = findSubject(history, target, namespace)
  const found = subject.ok ? [] : (options.matches ?? findTargets({ history, ...options }, target, namespace))
  const name = subject.ok ? subject.object : mostAffected(history, found)
  if (name === undefined)
    return failure(subject.ok || selectsByLabel(target) ? `nothing matches ${target}` : subject.error)
  const shownName = isObject(name) ? describeObject(name, '') : name
  const notes = found.length > 1 ? [`${target} has ${found.length} matches. This answer is about ${shownName}.`] : []
  return { ok: true, name, isObject: subject.ok || isObject(name), notes }
}

/** Returns the match that has an active fault, or else the one that changed last. */
function mostAffected(history: History, names: readonly string[]): string | undefined {
  if (names.length <= 1) return names[0]
  const hasFault = (name: string): boolean =>
    isObject(name)
      ? history.faults.active.some(({ pods }) => pods.includes(name))
      : activeFaultsOn(history, name).length > 0
  const lastChangeOf = (name: string): number =>
    (isObject(name) ? changesToExplain : lastChangesOfComponent)(history, name).at(-1)?.position ?? -1
  const faulted = names.filter(hasFault)
  const ranked = (faulted.length > 0 ? faulted : names).map(name => ({ name, position: lastChangeOf(name) }))
  return ranked.sort((a, b) => b.position - a.position)[0]?.name
}
