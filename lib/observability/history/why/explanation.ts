// Answers the question why an object changed, and what it is waiting for. It is a pure function of the history and of
// the components' present state.

import { type ClusterView, findObstacle } from './availability.js'
import { CauseFinder } from './causes.js'
import { Chain, type Step } from './chain.js'
import type { CacheLookup, ComponentState } from './components.js'
import { type Change, type History, isWrite } from './history.js'
import { changesToExplain } from './importance.js'
import { leaderSubjects } from './subject.js'
import { findWaiting, type Waiting } from './waiting.js'

export type { Step }

/** Something that an object is waiting for. */
export interface Wait {
  readonly text: string
  /** The object that waits. It may be one that the subject is waiting for. */
  readonly object: string
  /** The component that has to act. */
  readonly component?: string
  /** What led to this wait. */
  readonly steps: readonly Step[]
}

export interface Explanation {
  /** The object, as `Kind.group/namespace/name`. */
  readonly object: string
  /** The last important change and what led to it, with each cause before its effects. */
  readonly steps: readonly Step[]
  /** The IDs of the faults among the steps. */
  readonly faults: readonly string[]
  readonly waiting: readonly Wait[]
}

export interface ExplainOptions {
  readonly components: readonly ComponentState[]
  /** The time on the cluster's clock. */
  readonly nowMs: number
  /** Without this, a component that is behind on its watch is not noticed. */
  readonly cachesOf?: CacheLookup
}

export function explain(history: History, object: string, options: ExplainOptions): Explanation {
  const view: ClusterView = { history, cachesOf: () => undefined, ...options }
  const component = [...leaderSubjects].find(([, subject]) => subject === object)?.[0]
  // A Lease is named in full, because the question was about its component.
  const subject = component === undefined ? object : ''
  const changes = component === undefined ? changesToExplain(history, object) : changesOfLeader(history, object)
  const waiting = component === undefined ? findWaiting(view, object) : waitingForLeader(view, component, object)
  return {
    ...explainChanges(view, changes, subject),
    object,
    waiting: waiting.map(item => describeWait(view, item, subject))
  }
}

type ChainSource = Pick<ClusterView, 'history' | 'components'>

const newChain = ({ history, components }: ChainSource): Chain =>
  new Chain(history, new CauseFinder(history, components))

function explainChanges(
  source: ChainSource,
  changes: readonly Change[],
  subject: string
): Pick<Explanation, 'steps' | 'faults'> {
  const chain = newChain(source)
  for (const record of changes) chain.add({ record })
  const steps = chain.steps(subject)
  return { steps, faults: steps.flatMap(({ fault }) => fault ?? []) }
}

function describeWait(view: ClusterView, { text, object, component, faults, hold }: Waiting, subject: string): Wait {
  const chain = newChain(view)
  for (const record of faults) chain.add({ record })
  if (hold !== undefined) chain.addCauses(hold.causes, hold.record)
  return { text, object, ...(component !== undefined && { component }), steps: chain.steps(subject) }
}

/** Returns the last change of leader, and the last report of a leader that it has stopped, if that is more recent. */
function changesOfLeader(history: History, object: string): Change[] {
  const changes = history.changesOf(object)
  const isStore = object === 'store'
  const takeover = changes.findLast(change => isStore || (isWrite(change) && change.entry.changes.length > 0))
  const resignation = (isStore ? history.changesOf('store resignations') : changes).findLast(change => !isWrite(change))
  const isLater = resignation !== undefined && resignation.position > (takeover?.position ?? -1)
  return [...(takeover === undefined ? [] : [takeover]), ...(isLater ? [resignation] : [])]
}

function waitingForLeader(view: ClusterView, component: string, object: string): Waiting[] {
  const obstacle = findObstacle(view, component, undefined)
  return obstacle === undefined ? [] : [{ object, component, ...obstacle }]
}
