// Finds the checks whose results do not rest on evidence: those with a word that nothing confirmed, those that a
// fault's miss could have changed, and measures that are not exact.

import type { ExperimentApiClient } from './api-client.js'
import type { ExperimentCondition } from './expected-condition.js'
import {
  type ActionStep,
  type DataWorkload,
  type Experiment,
  type ExperimentElement,
  formatProblemAt
} from './experiment.js'
import type { GapCheck } from './gap-check.js'
import type { MissTracker } from './miss-tracker.js'
import type { Observed } from './missed-checks.js'
import type { ExperimentCheck } from './report.js'
import type { Mistake, SpellingCheck } from './spelling/spelling-check.js'

export interface Evidence {
  readonly experiment: Experiment
  readonly objects: ExperimentApiClient
  readonly spelling: SpellingCheck
  readonly misses: MissTracker
  readonly gaps: GapCheck
  /** Why the measure of a step is not known. */
  readonly unknownMeasures: ReadonlyMap<ExperimentElement, string>
  readonly hasSkippedTime: boolean
  /** The time of the first step on the host's clock. */
  readonly startedMs: number
}

const skippedTimeText = 'an outage may have lasted through the time that `clock` skipped: use `wait` instead'

const describeMistake = (element: ExperimentElement, { text }: Mistake): string =>
  'condition' in element ? `${text}. If that is as intended, add \`allowUnseen: true\` to the condition` : text

function isOfOutages(element: ExperimentElement | ActionStep | DataWorkload): boolean {
  if ('counted' in element) return element.counted.type === 'longestOutage'
  return 'longestOutageMs' in element && element.longestOutageMs.atMost !== undefined
}

/** Returns the reasons why a check has no verdict. */
export function doubtsAboutCheck(element: ExperimentElement, check: ExperimentCheck, evidence: Evidence): string[] {
  const { experiment, spelling, misses, gaps, unknownMeasures, startedMs } = evidence
  if (check.result === 'skipped') return []
  const hasPassed = check.result === 'passed'
  const mistake = spelling.findMistake(element)
  const own = [
    hasPassed || mistake?.isPremise === true ? mistake && describeMistake(element, mistake) : undefined,
    unknownMeasures.get(element),
    hasPassed && evidence.hasSkippedTime && isOfOutages(element) ? skippedTimeText : undefined
  ]
  const doubts = own.flatMap(text => (text === undefined ? [] : formatProblemAt(experiment, element.path, text)))
  const observed = observedBy(element, check, evidence)
  // What a weaker fault has lost or broken is still lost or broken, but a condition may await the fault's effect.
  const isDamage = !hasPassed && check.group !== 'step' && !('condition' in element)
  // The losses leave out what is withheld, so those that remain are certain.
  if (observed === undefined || (check.group === 'losses' && !hasPassed)) return doubts
  const endedMs = check.group === 'step' || !hasPassed ? startedMs + check.atMs + check.tookMs : undefined
  return [...doubts, ...(isDamage ? [] : misses.findDoubts(observed, endedMs)), ...gaps.findDoubts(observed, endedMs)]
}

/** Returns the doubts about the `ready` conditions and the series, which are no checks. */
export function doubtsAboutOthers({ experiment, objects, spelling, misses, gaps }: Evidence): string[] {
  const ofReady = experiment.ready.flatMap(element => {
    const mistake = spelling.findMistake(element)
    return mistake === undefined ? [] : formatProblemAt(experiment, element.path, describeMistake(element, mistake))
  })
  const ofSeries = experiment.series.flatMap(series => {
    const observed: Observed =
      'condition' in series ? observedByCondition(series.condition, objects) : { of: 'anything' }
    return [...misses.findDoubts(observed), ...gaps.findDoubts(observed)]
  })
  const ofLosses = experiment.reportsLosses === true ? gaps.findDoubts({ of: 'anything' }) : []
  return [...ofReady, ...ofSeries, ...ofLosses]
}

const observedByCondition = (
  { of: selection }: Pick<ExperimentCondition, 'of'>,
  objects: ExperimentApiClient
): Observed =>
  'parts' in selection
    ? { of: 'components' }
    : { of: 'objects', selection, resource: objects.findResource(selection.resource) }

function observedBy(
  element: ExperimentElement,
  { group }: ExperimentCheck,
  { objects }: Evidence
): Observed | undefined {
  if ('condition' in element) return observedByCondition(element.condition as ExperimentCondition, objects)
  if (group === 'step') return observedByStep(element as ActionStep, objects)
  if (group === 'workload') return { of: 'workload' }
  return { of: group === 'eventually' ? 'recovery' : 'anything' }
}

/** Returns undefined for a step that only acts. */
function observedByStep(step: ActionStep, objects: ExperimentApiClient): Observed | undefined {
  if (['fault', 'sleep', 'clock'].includes(step.verb) || step.isOmitted === true) return undefined
  if (['apply', 'patch', 'delete', 'uncordon', 'addNodes', 'removeNode', 'store'].includes(step.verb))
    return { of: 'calls', call: 'api/write' }
  if (step.verb === 'awaitSettling' && step.measure === undefined) return undefined
  if (step.verb === 'run') return { of: 'command' }
  if (step.verb !== 'count') return { of: 'anything' }
  const { counted } = step
  if (counted.type === 'objects') return observedByCondition(counted.condition, objects)
  if (counted.type === 'writes') return observedByCondition({ of: counted.selection }, objects)
  return { of: counted.type === 'leaderChanges' ? 'components' : 'anything' }
}
