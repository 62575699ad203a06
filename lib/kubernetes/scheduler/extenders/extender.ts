// An extender is code outside the scheduler's thread that influences pod placement. It is either an HTTP extender or a
// user's plugin.
//
// The scheduler works on other pods while it waits for a response. If an extender throws, hangs or is unreachable, at
// most the current attempt to schedule the pod fails.

import type { Flow } from '../../../runtime/actor/index.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { Rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { PreemptionCandidate } from '../preemption.js'

export interface Extender {
  readonly name: string
  isInterested(pod: PodInfo): boolean
  /** Returns the rejected nodes by name, or an error message. */
  filter?(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, Rejection> | string>
  /** Returns the score to add to each node's total from the plugins, or an error message. */
  score?(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, number> | string>
  /** Returns the preemption candidates that the extender accepts, or an error message. */
  preempt?(pod: PodInfo, candidates: readonly PreemptionCandidate[]): Flow<readonly PreemptionCandidate[] | string>
  /** Binds the pod in place of the scheduler. Returns an error message, or undefined on success. */
  bind?(pod: PodInfo, nodeName: string): Flow<string | undefined>
  /** Whether scheduling continues without this extender if a call to it fails. */
  readonly isIgnorable: boolean
}

/** The combined result of all extenders. */
export type ExtenderResult =
  | { readonly error: string }
  | {
      readonly rejections: ReadonlyMap<string, Rejection>
      readonly scores: ReadonlyMap<string, number>
      /** The names of the extenders that rejected nodes. Any cluster event may then make the pod schedulable. */
      readonly rejectedBy: readonly string[]
    }

/** Filters and scores the nodes. Each extender receives only the nodes that passed the previous ones. */
export function* runExtenders(
  extenders: readonly Extender[],
  pod: PodInfo,
  nodes: readonly NodeInfo[]
): Flow<ExtenderResult> {
  const interested = extenders.filter(extender => extender.isInterested(pod))
  const rejections = new Map<string, Rejection>()
  const scores = new Map<string, number>()
  const rejectedBy: string[] = []
  let remaining = nodes
  for (const extender of interested) {
    if (extender.filter === undefined || remaining.length === 0) continue
    const result = yield* extender.filter(pod, remaining)
    if (typeof result === 'string') {
      if (extender.isIgnorable) continue
      return { error: result }
    }
    for (const [name, rejection] of result) rejections.set(name, rejection)
    if (result.size > 0) rejectedBy.push(extender.name)
    remaining = remaining.filter(({ name }) => !result.has(name))
  }
  // Scoring is skipped if only one node remains. As in upstream, an extender that fails to score is ignored.
  for (const extender of remaining.length > 1 ? interested : []) {
    const result = extender.score === undefined ? '' : yield* extender.score(pod, remaining)
    if (typeof result !== 'string')
      for (const [name, score] of result) scores.set(name, (scores.get(name) ?? 0) + score)
  }
  return { rejections, scores, rejectedBy: rejectedBy }
}

/** Returns the preemption candidates that all extenders accept, or an error message. */
export function* filterPreemptionCandidates(
  extenders: readonly Extender[],
  pod: PodInfo,
  candidates: readonly PreemptionCandidate[]
): Flow<readonly PreemptionCandidate[] | string> {
  let remaining = candidates
  for (const extender of extenders) {
    if (extender.preempt === undefined || remaining.length === 0 || !extender.isInterested(pod)) continue
    const result = yield* extender.preempt(pod, remaining)
    if (typeof result !== 'string') remaining = result
    else if (!extender.isIgnorable) return result
  }
  return remaining
}
