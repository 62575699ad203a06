// Answers the question why for an object or a sentence in a recorded run, with the short chain that `kabuki why`
// prints.

import { historyNameOf } from '../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { type Explanation, explain, type Step, shortChainOf, shortWaitsOf, stepsLeadingTo } from '../why/index.js'
import { componentsAt } from './components.js'
import type { Sentence } from './sentence.js'

export interface WhyAnswer {
  readonly shortChain: readonly Step[]
  /** The steps of the chain, including those that only passed a change on. */
  readonly steps: readonly Step[]
  /** What the object is waiting for, with the faults and requests that led to each wait. */
  readonly waiting: readonly { readonly text: string; readonly origins: readonly Step[] }[]
  /** Says why the chain has no causes, or is empty. */
  readonly note: string
}

/** Explains the object at a store key, such as `pods/default/web-0`, from what had been recorded by that moment. */
export function explainObjectAt(history: ClusterHistory, key: string, us: number): WhyAnswer {
  const versions = history.objectVersions(key).filter(({ atUs }) => atUs <= us)
  const object = versions.findLast(version => version.object !== null)?.object ?? undefined
  if (object === undefined) return unanswered('This object does not exist yet at this time.')
  // A watcher can see a version a moment before the API server records its write.
  const { revision = 0, atUs = us } = versions.at(-1) ?? {}
  const writtenUs = history.causes.at().write(revision, atUs)?.atUs ?? us
  const causes = history.causes.at(Math.max(us, writtenUs))
  const options = { components: componentsAt(history, us), nowMs: history.time.msAt(us) }
  const explanation = explain(causes, historyNameOf(object), options)
  const note = explanation.steps.length > 0 ? '' : describeAbsence(history, 'The record has no change of this object.')
  return answerOf(explanation, note)
}

export function explainSentence(history: ClusterHistory, sentence: Sentence): WhyAnswer {
  const steps = stepsBehind(history, sentence)
  const type = sentence.records[0]?.entry.type
  const explanation = { object: '', steps, faults: [], waiting: [] }
  if (type === 'fault' || type === 'action')
    return answerOf(explanation, 'This was done to the cluster from outside, so nothing in it is the cause.')
  return answerOf(explanation, steps.length > 0 ? '' : describeAbsence(history, 'The record has no cause for this.'))
}

/** Returns the entries that a sentence tells, with everything that led to them. */
export function stepsBehind(history: ClusterHistory, { atUs, records }: Sentence): Step[] {
  const causes = history.causes.at()
  const current = records.flatMap(({ entry }) => causes.recordOf(entry) ?? [])
  return stepsLeadingTo(causes, current, componentsAt(history, atUs))
}

const unanswered = (note: string): WhyAnswer => ({ shortChain: [], steps: [], waiting: [], note })

const answerOf = (explanation: Explanation, note: string): WhyAnswer => ({
  shortChain: shortChainOf(explanation),
  steps: explanation.steps,
  waiting: shortWaitsOf(explanation),
  note
})

const describeAbsence = ({ causes }: ClusterHistory, text: string): string =>
  causes.records.some(({ entry }) => entry.type !== 'action')
    ? text
    : 'This trace has no causes: it is not from a cluster, or a release before 0.7.0 wrote it.'
