// Answers `kabuki why` from the history in shared memory. It needs no component, so it works while all of them are
// down.

import type { ActorLine } from '../../../kubernetes/health/index.js'
import {
  type ComponentState,
  type Explanation,
  explain,
  findSubject,
  formatExplanation,
  History
} from '../../../observability/history/why/index.js'
import type { CacheInspection } from '../../../runtime/actor/index.js'
import { HistoryReader } from '../../../runtime/threads/index.js'
import { collectClusterStatus, type StatusSource } from './status.js'

export interface WhyParams {
  /** `KIND/NAME`, `store`, `scheduler` or `controller-manager`. */
  readonly target: string
  readonly namespace?: string | undefined
}

export interface WhyAnswer extends Explanation {
  /** The answer as `kabuki why` prints it. */
  readonly text: string
}

export async function answerWhy(cluster: StatusSource, { target, namespace }: WhyParams): Promise<WhyAnswer> {
  const { runtime } = cluster
  const { actors } = await collectClusterStatus(cluster)
  const history = new History(
    runtime.historyMemory === undefined ? [] : new HistoryReader(runtime.historyMemory).read()
  )
  const subject = findSubject(history, String(target), namespace)
  if (!subject.ok) throw new Error(subject.error)
  const components = actors
    .filter(({ removed, onDemand, state }) => removed !== true && !(onDemand && state === 'down'))
    .map(componentOf)
  const caches = new Map<string, readonly CacheInspection[] | undefined>()
  const options = { components, nowMs: runtime.clock.nowMs(), cachesOf: (address: string) => caches.get(address) }
  // The first pass only finds out whose caches matter, so that a thousand kubelets need not be asked.
  explain(history, subject.object, { ...options, cachesOf: address => void caches.set(address, undefined) })
  await Promise.all(
    [...caches.keys()].map(async address => caches.set(address, (await runtime.inspect(address))?.caches))
  )
  const explanation = explain(history, subject.object, options)
  return { ...explanation, text: formatExplanation(explanation) }
}

const componentOf = ({ address, actor, state, leader, role }: ActorLine): ComponentState => ({
  address,
  actor,
  state: state === 'running' || state === 'paused' ? state : 'down',
  isLeader: leader === true || role === 'leader'
})
