// Answers `kabuki why` from the history in shared memory. It works while all components are down, and asks them only
// for what the history lacks.

import type { ActorLine } from '../../../kubernetes/health/index.js'
import { podOverloadsIn } from '../../../kubernetes/names/index.js'
import {
  type Answerer,
  answerEffects,
  answerQuestion,
  type ComponentState,
  type EffectsAnswer,
  History,
  type Question,
  selectsByLabel,
  type WhyAnswer
} from '../../../observability/history/why/index.js'
import { HistoryReader } from '../../../runtime/threads/index.js'
import type { RecordedHistory } from '../../../tools/chaos/experiment/index.js'
import { findExistingTargets } from './existing-objects.js'
import { PresentState } from './present-state.js'
import { collectClusterStatus, type StatusSource } from './status.js'

/** A workload waits for a ReplicaSet, that for a pod, and that for a node. */
const passesMax = 6

export async function readCauses(cluster: StatusSource): Promise<RecordedHistory> {
  const { runtime } = cluster
  const { actors } = await collectClusterStatus(cluster)
  const reader = runtime.historyMemory && new HistoryReader(runtime.historyMemory)
  const records = reader?.read() ?? []
  const components = actors
    .filter(({ removed, onDemand, state }) => removed !== true && !(onDemand && state === 'down'))
    .map(componentOf)
  return { records, components, nowMs: runtime.clock.nowMs(), isComplete: records.length >= (reader?.count ?? 0) }
}

export const answerWhy = (cluster: StatusSource, question: Question): Promise<WhyAnswer> =>
  ask(cluster, question, answerQuestion)

export const answerWhatFollowed = (cluster: StatusSource, question: Question): Promise<EffectsAnswer> =>
  ask(cluster, question, answerEffects)

async function ask<Answer>(cluster: StatusSource, params: Question, answer: Answerer<Answer>): Promise<Answer> {
  const question = { ...params, target: String(params.target), at: params.at?.toString() }
  const { records, components, nowMs, isComplete } = await readCauses(cluster)
  const history = new History(records)
  const present = new PresentState(cluster, components, !isComplete)
  const options = { components, nowMs, present, cachesOf: present.cachesOf }
  let result = answer(history, question, options)
  const matches =
    result.ok && !selectsByLabel(question.target) ? undefined : await findExistingTargets(cluster, question)
  if (matches !== undefined) result = answer(history, question, { ...options, matches })
  // Each pass finds out what else matters, so that a thousand kubelets need not be asked.
  for (let pass = 0; pass < passesMax && (await present.fetchMissing()); pass++)
    result = answer(history, question, { ...options, matches })
  if (!result.ok) throw new Error(result.error)
  return result.answer
}

const componentOf = ({ address, actor, state, ...facts }: ActorLine): ComponentState => ({
  address,
  actor,
  state: state === 'running' || state === 'paused' ? state : 'down',
  isLeader: facts.leader === true || facts.role === 'leader',
  ...(facts.overloadedPods !== undefined && { overloads: podOverloadsIn(facts) })
})
