// The line above an experiment's run: its question, how this run has answered it, and the way to an incident's twin.
// An incident opens with the object that shows its symptom, and with the reason for it.

import { useEffect } from 'preact/hooks'
import { findDecisiveStep } from '../playground/index.js'
import { describeDecisiveStep, describeExperimentResult, timeOfChange } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime } from './format-time.js'
import { incidents } from './incidents.js'
import { symptomQuestions } from './symptom-questions.js'

/** The subject is shown once for each page, and is then left to the user. */
const opened = new WeakSet<DashboardState>()

export function ExperimentBanner({ dashboard }: { readonly dashboard: DashboardState }) {
  dashboard.historyVersion.value
  const { runs, twin } = dashboard.source
  const { experiment, deeds = [], without = [] } = runs?.shown ?? {}
  const step = experiment?.report && findDecisiveStep(experiment.report)
  const actionTimesUs = deeds.map(action => ('atUs' in action ? action.atUs : 0))
  const change = timeOfChange(actionTimesUs, without, step?.atUs)
  const isAtStep = step?.atUs === dashboard.displayedUs.value
  useEffect(() => {
    if (step === undefined || !isAtStep || change !== 'never' || opened.has(dashboard)) return
    opened.add(dashboard)
    showSubject(dashboard, step.atUs)
  }, [isAtStep])
  if (experiment === undefined) return null
  const goTo = (atUs: number): void => {
    dashboard.seekTo(atUs)
    showSubject(dashboard, atUs)
  }
  return (
    <section class="experiment-banner" aria-label="Experiment">
      <p>
        <b>{experiment.question}</b> {describeExperimentResult(experiment, change)}
      </p>
      <p class="ways">
        {step !== undefined && (
          <button type="button" class="link" title="Go to this moment" onClick={() => goTo(step.atUs)}>
            {describeDecisiveStep(step.name, formatDisplayTime(step.atUs), change)}
          </button>
        )}
        {twin !== undefined && (
          <a class="chooser" href={`#incident=${twin.name}&view=${dashboard.view.value}`}>
            {twin.isFixed ? 'Open it with the fix' : 'Open it without the fix'}
          </a>
        )}
      </p>
    </section>
  )
}

function showSubject(dashboard: DashboardState, atUs: number): void {
  const subject = incidents.find(({ name }) => dashboard.source.twin?.name === `${name}-fixed`)?.subject
  if (subject === undefined) return
  const { key, object } =
    dashboard.history
      .objectRecordsAt(atUs)
      .find(({ object }) => `${object?.kind.toLowerCase()}/${object?.metadata.name}` === subject) ?? {}
  if (key === undefined || !object) return
  dashboard.selection.value = { what: 'object', name: key }
  const question = { key, title: `${object.kind} ${object.metadata.name}` }
  symptomQuestions.add(question)
  dashboard.question.value = question
}
