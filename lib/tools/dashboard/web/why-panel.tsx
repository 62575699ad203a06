// The side panel that says why an object changed or an event happened, with the same chain as `kabuki why`.

import { useEffect } from 'preact/hooks'
import {
  abbreviateLongWords,
  explainObjectAt,
  explainSentence,
  type WhyAnswer
} from '../../../observability/history/story/index.js'
import type { Step } from '../../../observability/history/why/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import type { MessageRecord } from '../../../runtime/trace/index.js'
import { lastBurstOf, messagesOfStep, messagesOfSteps } from '../views/index.js'
import type { DashboardState, Question } from './dashboard-state.js'
import { formatDisplayTime, withDisplayTimes } from './format-time.js'
import { scrollToSymptom, symptomQuestions } from './symptom-questions.js'
import { useThrottled } from './throttled-signal.js'
import { zoomToFit } from './views/messages/time-range.js'

/** The diagram moves once for each question, and is then left to the user. */
const placed = new WeakSet<Question>()

function answerTo({ history, displayedUs }: DashboardState, question: Question): WhyAnswer {
  if ('sentence' in question) return question.answer ?? explainSentence(history, question.sentence)
  return explainObjectAt(history, question.key, question.pinnedUs ?? displayedUs.value)
}

export function WhyPanel({ dashboard }: { readonly dashboard: DashboardState }) {
  const shown = useThrottled(
    () => [dashboard.question.value, dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => {
      const question = dashboard.question.value
      return question && { question, answer: answerTo(dashboard, question) }
    }
  ).value
  useEffect(() => {
    dashboard.answer.value = shown?.answer
    return () => {
      dashboard.answer.value = undefined
    }
  }, [shown])
  const isDiagramOpen = dashboard.view.value === 'messages'
  useEffect(() => {
    const isCurrent = shown !== undefined && shown.question === dashboard.question.value
    if (isDiagramOpen && isCurrent && !placed.has(shown.question)) showChain(dashboard, shown.answer)
  }, [shown?.question, isDiagramOpen])
  useEffect(() => {
    if (shown === undefined || !symptomQuestions.has(shown.question)) return
    // The side panel scrolls to its top for each new question, after this effect.
    requestAnimationFrame(scrollToSymptom)
  }, [shown?.question])
  if (shown === undefined) return null
  const { question, answer } = shown
  const close = (): void => {
    dashboard.question.value = undefined
  }
  return (
    <section class="panel why" aria-label="Why">
      <header>
        <h2>Why</h2>
        <button type="button" class="quiet" aria-label="Close" title="Close (Esc)" onClick={close}>
          ×
        </button>
      </header>
      <Subject dashboard={dashboard} question={question} />
      <Steps dashboard={dashboard} steps={answer.shortChain} />
      {answer.note !== '' && <p class="soft">{answer.note}</p>}
      {answer.waiting.length > 0 && <h3>What it waits for</h3>}
      {answer.waiting.map(({ text, origins }) => (
        <div key={text}>
          <p>{withDisplayTimes(text, dashboard.displayedUs.value)}</p>
          <Steps dashboard={dashboard} steps={origins} />
        </div>
      ))}
    </section>
  )
}

function Subject({ dashboard, question }: { readonly dashboard: DashboardState; readonly question: Question }) {
  if ('sentence' in question) return <p class="subject">{abbreviateLongWords(question.sentence.text)}</p>
  const { title, pinnedUs } = question
  const returnToQuestion = (): void => {
    dashboard.seekTo(pinnedUs ?? 0)
    const unpinned = { ...question, pinnedUs: undefined }
    placed.add(unpinned)
    dashboard.question.value = unpinned
  }
  return (
    <p class="subject">
      {abbreviateLongWords(title)}
      <span class="soft"> as of {formatDisplayTime(pinnedUs ?? dashboard.displayedUs.value)} </span>
      {pinnedUs !== undefined && (
        <button type="button" onClick={returnToQuestion}>
          Return there
        </button>
      )}
    </p>
  )
}

function Steps({ dashboard, steps }: { readonly dashboard: DashboardState; readonly steps: readonly Step[] }) {
  if (steps.length === 0) return null
  return (
    <ol class="plain">
      {steps.map((step, index) => (
        <StepLine key={index} dashboard={dashboard} step={step} />
      ))}
    </ol>
  )
}

function StepLine({ dashboard, step }: { readonly dashboard: DashboardState; readonly step: Step }) {
  return (
    <li class={step.type}>
      <button
        type="button"
        class="quiet"
        title="Show its messages"
        disabled={step.atUs < dashboard.history.sinceUs}
        onClick={() => showStep(dashboard, step)}
      >
        <time>{formatDisplayTime(step.atUs)}</time>
        <span>{abbreviateLongWords(withDisplayTimes(step.text, step.atUs))}</span>
        {step.endedMs !== undefined && (
          <span class="soft">This fault ended after {formatDuration(step.endedMs - step.timeMs)}.</span>
        )}
        {step.gap !== undefined && <span class="soft">{step.gap}</span>}
      </button>
    </li>
  )
}

function showStep(dashboard: DashboardState, step: Step): void {
  dashboard.showView('messages')
  moveTo(dashboard, messagesOfStep(dashboard.history, step), step)
}

/** Moves the diagram to the end of the chain, unless the dashboard no longer has that time. */
function showChain(dashboard: DashboardState, { steps }: WhyAnswer): void {
  const last = steps.at(-1)
  if (last === undefined || last.atUs < dashboard.history.sinceUs) return
  moveTo(dashboard, lastBurstOf(messagesOfSteps(dashboard.history, steps)), last)
}

/** The question keeps its moment, because the answer would otherwise change with the displayed time. */
function moveTo(dashboard: DashboardState, messages: readonly MessageRecord[], step: Step): void {
  const question = dashboard.question.value
  if (question === undefined) return
  const pinned =
    'key' in question ? { ...question, pinnedUs: question.pinnedUs ?? dashboard.displayedUs.value } : question
  placed.add(question).add(pinned)
  dashboard.question.value = pinned
  const [first] = messages
  if (first === undefined) return dashboard.seekTo(step.atUs)
  const lastUs = Math.max(...messages.map(({ atUs }) => atUs))
  // The watch events that brought the cause, and those that pass the write on, lie just outside its own messages.
  const marginUs = lastUs - first.sentUs
  zoomToFit(dashboard, first.sentUs - marginUs, lastUs + marginUs)
}
