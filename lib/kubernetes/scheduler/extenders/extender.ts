// Extender: code outside the scheduler's thread that has a say in where pods go: an HTTP extender, or a user's plugin.
//
// The scheduler decides on other pods while it waits for an answer. An extender that throws, hangs or is gone fails only this attempt of this pod.

import type { Flow } from '../../../runtime/actor/index.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { Rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Candidate } from '../preemption.js'

export interface Extender {
  readonly name: string
  isInterested(pod: PodInfo): boolean
  /** Which of these nodes will not do, by name; or why that cannot be said. */
  filter?(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, Rejection> | string>
  /** What is added to the sums of the plugins, by node; or why there is nothing. */
  score?(pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, number> | string>
  /** Which victims it agrees to; or why that cannot be said. */
  preempt?(pod: PodInfo, candidates: readonly Candidate[]): Flow<readonly Candidate[] | string>
  /** Binds the pod itself. Why it did not; undefined: it did. */
  bind?(pod: PodInfo, nodeName: string): Flow<string | undefined>
  /** If it cannot be asked, the pod goes on without it. */
  readonly isIgnorable: boolean
}

/** What all extenders say together. */
export type ExtenderResult =
  | { readonly fault: string }
  | {
      readonly rejections: ReadonlyMap<string, Rejection>
      readonly scores: ReadonlyMap<string, number>
      /** Those that turned nodes away: any event may help. */
      readonly rejectedBy: readonly string[]
    }

/** Each extender is asked of the nodes that those before it left. */
export function* runExtenders(extenders: readonly Extender[], pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ExtenderResult> {
  const interested = extenders.filter(extender => extender.isInterested(pod))
  const rejections = new Map<string, Rejection>()
  const scores = new Map<string, number>()
  const against: string[] = []
  let left = nodes
  for (const extender of interested) {
    if (extender.filter === undefined || left.length === 0) continue
    const said = yield* extender.filter(pod, left)
    if (typeof said === 'string') {
      if (extender.isIgnorable) continue
      return { fault: said }
    }
    for (const [name, rejection] of said) rejections.set(name, rejection)
    if (said.size > 0) against.push(extender.name)
    left = left.filter(({ name }) => !said.has(name))
  }
  // One node is taken without a word. Who cannot say what he prefers prefers nothing, as upstream has it.
  for (const extender of left.length > 1 ? interested : []) {
    const said = extender.score === undefined ? '' : yield* extender.score(pod, left)
    if (typeof said !== 'string') for (const [name, score] of said) scores.set(name, (scores.get(name) ?? 0) + score)
  }
  return { rejections, scores, rejectedBy: against }
}

/** Those that all extenders agree to; or why that cannot be said. */
export function* agreedVictims(
  extenders: readonly Extender[],
  pod: PodInfo,
  candidates: readonly Candidate[]
): Flow<readonly Candidate[] | string> {
  let left = candidates
  for (const extender of extenders) {
    if (extender.preempt === undefined || left.length === 0 || !extender.isInterested(pod)) continue
    const said = yield* extender.preempt(pod, left)
    if (typeof said !== 'string') left = said
    else if (!extender.isIgnorable) return said
  }
  return left
}
