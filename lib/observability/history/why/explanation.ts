// Answers the question why an object changed, and what it is waiting for. It is a pure function of the history and of
// the components' present state.

import { type ClusterView, findObstacle, findRivalLeaders } from './availability.js'
import { CauseFinder } from './causes.js'
import { Chain, type Step } from './chain.js'
import {
  activeFaultsOn,
  allChangesOfComponent,
  lastChangesOfComponent,
  waitingOfComponent
} from './component-changes.js'
import type { CacheLookup, ComponentState, PresentLookup } from './components.js'
import type { Change, History } from './history.js'
import { changesToExplain, importantChanges } from './importance.js'
import { lastLeadershipChanges, leaderSubjects, leadershipChangesOf } from './leaders.js'
import type { Found } from './lookup.js'
import { describeActor, machineOf, nodeNamed } from './names.js'
import { describeChangeSince } from './outdated-holds.js'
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
  /** The object, as `Kind.group/namespace/name`, or the name of a machine or an actor. */
  readonly object: string
  /** What to know before reading the answer, such as which of several matches it is about. */
  readonly note?: string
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
  readonly present?: PresentLookup | undefined
  /** Lists all important changes, without their causes. */
  readonly all?: boolean | undefined
}

/** Returns the changes that an answer about an object, or about the leader of a component, explains. */
export const lastChangesOfObject = (history: History, object: string): Change[] =>
  ([...leaderSubjects.values()].includes(object) ? lastLeadershipChanges : changesToExplain)(history, object)

export function explain(history: History, object: string, options: ExplainOptions): Explanation {
  const view = { history, cachesOf: () => undefined, ...options }
  const component = leaderSubjects.entries().find(([, subject]) => subject === object)?.[0]
  // A Lease is named in full, because the question was about its component.
  if (component !== undefined) {
    const changes = (options.all === true ? leadershipChangesOf : lastLeadershipChanges)(history, object)
    return explainChanges(view, { object, subject: '', changes, waiting: waitingForLeader(view, component, object) })
  }
  const changes = (options.all === true ? importantChanges : changesToExplain)(history, object)
  return explainChanges(view, { object, subject: object, changes, waiting: findWaiting(view, object) })
}

/** `name` is a machine, or the address of an actor. */
export function explainComponent(history: History, name: string, options: ExplainOptions): Explanation {
  const view = { history, cachesOf: () => undefined, ...options }
  const changes = (options.all === true ? allChangesOfComponent : lastChangesOfComponent)(history, name)
  const explanation = explainChanges(view, {
    object: name,
    subject: '',
    changes,
    waiting: [...rivalryOf(view, name), ...waitingOfComponent(view, name)]
  })
  const nodeState = history.lastWriteOf(nodeNamed(name))?.entry.state
  if (explanation.waiting.length > 0 || (nodeState !== undefined && nodeState.Ready !== 'True')) return explanation
  const faults = activeFaultsOn(history, name)
    .map(({ fault }) => fault)
    .filter(({ entry }) => !explanation.faults.includes(entry.id))
  const hasStarted = options.components.some(({ address }) => address === name || machineOf(address) === name)
  const state = hasStarted
    ? `${describeActor(name)} is running`
    : `No actor named ${name} has started: either its name is wrong, or it has not been needed yet`
  const text = `${state}${faults.length > 0 ? ', and these faults are active on it:' : '.'}`
  return { ...explanation, waiting: [describeWait(view, { object: name, text, origins: faults }, '')] }
}

interface Findings {
  readonly object: string
  /** The object that sentences need not name. */
  readonly subject: string
  readonly changes: readonly Found['record'][]
  readonly waiting: readonly Waiting[]
}

const newChain = ({ history, components }: ClusterView): Chain =>
  new Chain(history, new CauseFinder(history, components))

function explainChanges(
  view: ClusterView & ExplainOptions,
  { object, subject, changes, waiting }: Findings
): Explanation {
  const chain = newChain(view)
  for (const record of changes) {
    if (view.all === true) chain.addAlone(record)
    else chain.add({ record })
  }
  const steps = chain.steps(subject)
  const faults = steps.flatMap(({ fault }) => fault ?? [])
  return { steps, faults, object, waiting: waiting.map(item => describeWait(view, item, subject)) }
}

function describeWait(view: ClusterView, { text, object, component, origins, hold }: Waiting, subject: string): Wait {
  const chain = newChain(view)
  for (const record of origins) chain.add({ record })
  if (hold !== undefined) chain.addCauses(hold.causes, hold.record)
  const steps = chain.steps(subject)
  const change = hold === undefined ? '' : describeChangeSince(view.history, hold.record, steps)
  return { text: text + change, object, ...(component !== undefined && { component }), steps }
}

/** `name` is a machine, or the address of an actor. */
function rivalryOf(view: ClusterView, name: string): Waiting[] {
  const leaders = view.components.filter(
    ({ address, isLeader }) => isLeader && [address, machineOf(address)].includes(name)
  )
  return leaders.flatMap(({ actor, state }) => {
    const obstacle = state === 'running' ? findRivalLeaders(view, actor) : undefined
    return obstacle === undefined ? [] : [{ object: name, ...obstacle }]
  })
}

function waitingForLeader(view: ClusterView, component: string, object: string): Waiting[] {
  const obstacles = [findRivalLeaders(view, component), findObstacle(view, component, undefined)]
  return obstacles.flatMap(obstacle => (obstacle === undefined ? [] : [{ object, component, ...obstacle }]))
}
