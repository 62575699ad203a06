// Says what a write did to its object. A phrase claims only what the record shows: the previous write may be missing,
// and a custom resource may use a field or a condition in its own way.

import type { History, Write } from './history.js'
import { importantAspects, isSameRequest } from './importance.js'
import { machineOf, parseObjectName } from './names.js'
import { countFields, describeFields, describeOtherFields } from './spec-phrases.js'

type State = Readonly<Record<string, string | undefined>>

interface Transition {
  /** The object's name in the sentence. */
  readonly object: string
  /** The kind with its group, such as `Deployment.apps`. */
  readonly kind: string
  /** This is undefined if the record lacks the previous write. */
  readonly before: State | undefined
  readonly after: State
  readonly write: Write['entry']
  /** Whether the previous write belongs to the same deletion request. */
  readonly isOneRequest: boolean
}

type Phrase = (transition: Transition) => string

/** The API server cuts the value of an aspect off at this length. */
const valueLengthMax = 256

const isCutOff = (value: string | undefined): boolean => (value?.length ?? 0) >= valueLengthMax
const isByComponent = ({ from }: Write['entry']): boolean => from !== undefined && machineOf(from) !== 'root'

/** Returns what a list has gained and lost. Both are empty if the record cannot tell. */
function changesOfList({ before, after }: Transition, aspect: string): { added: string[]; removed: string[] } {
  if (before === undefined || isCutOff(before[aspect]) || isCutOff(after[aspect])) return { added: [], removed: [] }
  const oldItems = before[aspect]?.split(',') ?? []
  const newItems = after[aspect]?.split(',') ?? []
  return {
    added: newItems.filter(item => !oldItems.includes(item)),
    removed: oldItems.filter(item => !newItems.includes(item))
  }
}

const nameAll = (noun: string, names: readonly string[]): string =>
  `the ${noun}${names.length === 1 ? '' : 's'} ${names.join(' and ')}`

const describeTaints =
  (effect: string): Phrase =>
  transition => {
    const { object } = transition
    const keys = changesOfList(transition, effect)
    const added = keys.added.map(key => `${key}:${effect}`)
    const removed = keys.removed.map(key => `${key}:${effect}`)
    if (added.length > 0 && removed.length > 0)
      return `replaced ${nameAll('taint', removed)} of ${object} with ${added.join(' and ')}`
    if (added.length > 0) return `tainted ${object} with ${added.join(' and ')}`
    if (removed.length > 0) return `removed ${nameAll('taint', removed)} from ${object}`
    return `changed the ${effect} taints of ${object}`
  }

function describeFinalizers(transition: Transition): string {
  const { object } = transition
  const { added, removed } = changesOfList(transition, 'finalizers')
  if (removed.length > 0) return `removed ${nameAll('finalizer', removed)} from ${object}`
  if (added.length > 0) return `added ${added.length === 1 ? 'a finalizer' : 'finalizers'} to ${object}`
  return `changed the finalizers of ${object}`
}

/** These words are true of any change of a condition. */
const describeCondition = ({ object, after }: Transition, type: string): string =>
  after[type] === undefined
    ? `removed the condition ${type} from ${object}`
    : `set the condition ${type} of ${object} to ${after[type]}`

const describePressure =
  (type: string): Phrase =>
  transition => {
    const { object, before, after } = transition
    if (after[type] === 'True') return `reported ${type} on ${object}`
    if (after[type] === 'False' && before?.[type] === 'True') return `reported that ${object} no longer has ${type}`
    return describeCondition(transition, type)
  }

const describeOutcome =
  (type: string): Phrase =>
  transition => {
    const { object, before, after } = transition
    if (after[type] === 'True') return `marked ${object} ${type}`
    return before?.[type] === 'True' ? `no longer reported ${object} as ${type}` : describeCondition(transition, type)
  }

function describeReadiness(transition: Transition): string {
  const { object, kind, after, write } = transition
  if (after.Ready === 'Unknown' && kind === 'Node') return `marked ${object} unreachable`
  if (after.Ready === 'False') return `marked ${object} not ready`
  if (after.Ready !== 'True') return describeCondition(transition, 'Ready')
  const hasRestarted = write.changes.includes('restarts') && !hasFewerRestarts(transition)
  return hasRestarted ? `marked ${object} ready after restart ${after.restarts}` : `marked ${object} ready`
}

const hasFewerRestarts = ({ before, after }: Transition): boolean =>
  after.restarts === undefined || Number(after.restarts) < Number(before?.restarts ?? 0)

const describeDeletion: Phrase = ({ object, write }) =>
  `${write.subresource === 'eviction' ? 'evicted' : 'deleted'} ${object}`

function describeRemoval(transition: Transition): string {
  const { object, after, write, isOneRequest } = transition
  if (write.changes.includes('finalizers')) return `removed the last finalizer, and with it ${object}`
  // A real kubelet also removes its pods from outside, once it has stopped them.
  const isByClient = write.from === undefined && write.user?.startsWith('system:node:') !== true
  const hadGrace = after.node !== undefined && after.phase === 'Running' && after.graceless === undefined
  if (hadGrace && isByClient && write.subresource === undefined) return `force-deleted ${object}`
  const wasTerminating = after.terminating !== undefined && !write.changes.includes('terminating')
  return wasTerminating && !isOneRequest ? `removed ${object}` : describeDeletion(transition)
}

/** A component writes only its own name into a Lease. Another client may write any name. */
function describeHolder({ object, after, write }: Transition): string {
  if (isByComponent(write)) return `${after.holder === undefined ? 'released' : 'took'} ${object}`
  return after.holder === undefined
    ? `removed the holder of ${object}`
    : `set the holder of ${object} to ${after.holder}`
}

function describeScaling({ object, before, after, write }: Transition): string {
  const others = describeOtherFields(write, 'replicas')
  if (after.replicas === undefined) return describeFields(write, object) ?? `changed spec.replicas of ${object}`
  const origin = before?.replicas === undefined ? '' : `from ${before.replicas} `
  return `scaled ${object} ${origin}to ${after.replicas}${others}`
}

function describeSuspension({ object, kind, after, write }: Transition): string {
  const others = describeOtherFields(write, 'paused', 'suspend')
  if (after.suspended === undefined) return `resumed ${object}${others}`
  const isPause = kind === 'Deployment.apps' || write.fields?.includes('paused') === true
  return `${isPause ? 'paused' : 'suspended'} ${object}${others}`
}

function describeSelector({ object, before, after, write }: Transition): string {
  const fields = write.fields?.filter(field => /^selector\b/.test(field)) ?? []
  // The fields beyond the limit may belong to the selector too.
  const others = write.moreFields === undefined ? describeOtherFields(write, ...fields) : ''
  if (after.selector === undefined) return `removed the selector of ${object}${others}`
  if (isCutOff(before?.selector) || isCutOff(after.selector)) return `changed the selector of ${object}${others}`
  const origin = before?.selector === undefined ? '' : `from ${before.selector} `
  return `changed the selector of ${object} ${origin}to ${after.selector}${others}`
}

/** The words for the aspects that are single fields of a spec. */
const settingPhrases: Readonly<Record<string, Phrase>> = {
  gates: ({ object, after }) =>
    `${after.gates === undefined ? 'removed' : 'changed'} the scheduling gates of ${object}`,
  parallelism: ({ object, after }) => `set the parallelism of ${object} to ${after.parallelism}`,
  deadline: ({ object, after }) =>
    after.deadline === undefined
      ? `removed the deadline of ${object}`
      : `set the deadline of ${object} to ${after.deadline} s`,
  schedule: ({ object, after }) => `set the schedule of ${object} to "${after.schedule}"`,
  updateStrategy: ({ object, after }) => `set the update strategy of ${object} to ${after.updateStrategy}`,
  firstOrdinal: ({ object, after }) => `set the first ordinal of ${object} to ${after.firstOrdinal ?? 0}`,
  historyLimit: ({ object, after }) => `set the revisionHistoryLimit of ${object} to ${after.historyLimit}`
}

/** Describes a new generation. Releases before 0.8.0 recorded no fields. */
function describeGeneration(transition: Transition): string {
  const { object, write } = transition
  if (write.changes.includes('annotations')) return `changed the annotations of ${object}`
  if (write.fields === undefined) return `changed the spec of ${object}`
  const setting = Object.entries(settingPhrases).find(([aspect]) => write.changes.includes(aspect))?.[1]
  if (setting !== undefined && countFields(write) === 1) return setting(transition)
  // The generation also counts fields outside the spec, and some kinds have no spec.
  return describeFields(write, object) ?? `changed ${object}`
}

/** The words for each aspect. If a write changed several, the first one in this table describes it. */
const phrases: Readonly<Record<string, Phrase>> = {
  created: ({ object, after, write }) =>
    `${after.holder !== undefined && isByComponent(write) ? 'took' : 'created'} ${object}`,
  deleted: describeRemoval,
  terminating: describeDeletion,
  holder: describeHolder,
  node: ({ object, after }) => `assigned ${object} to ${after.node}`,
  template: ({ object, write }) => describeFields(write, object) ?? `changed the pod template of ${object}`,
  replicas: describeScaling,
  suspended: describeSuspension,
  unschedulable: ({ object, after }) => `${after.unschedulable === undefined ? 'uncordoned' : 'cordoned'} ${object}`,
  NoExecute: describeTaints('NoExecute'),
  owner: ({ object, after }) =>
    after.owner === undefined
      ? `removed the controlling owner of ${object}`
      : `gave ${object} the owner ${after.owner.replace('/', ' ')}`,
  selector: describeSelector,
  spec: describeGeneration,
  edits: describeGeneration,
  phase: ({ object, after }) => `marked ${object} ${after.phase ?? 'as having no phase'}`,
  Failed: describeOutcome('Failed'),
  Complete: describeOutcome('Complete'),
  // Only the value False is recorded. For many custom resources, it means that all is done.
  Progressing({ object, kind, after }) {
    const isFalse = after.Progressing === 'False'
    if (kind !== 'Deployment.apps')
      return `${isFalse ? 'reported' : 'no longer reported'} Progressing=False for ${object}`
    return `${isFalse ? 'marked' : 'no longer reported'} the rollout of ${object} as failed`
  },
  Ready: describeReadiness,
  restarts: transition =>
    hasFewerRestarts(transition)
      ? `reset the restart count of ${transition.object} to ${transition.after.restarts ?? 0}`
      : `reported restart ${transition.after.restarts} of ${transition.object}`,
  Available(transition) {
    const { object, after } = transition
    if (after.Available === 'True') return `marked ${object} available`
    return after.Available === 'False' ? `marked ${object} unavailable` : describeCondition(transition, 'Available')
  },
  MemoryPressure: describePressure('MemoryPressure'),
  DiskPressure: describePressure('DiskPressure'),
  PIDPressure: describePressure('PIDPressure'),
  NoSchedule: describeTaints('NoSchedule'),
  outOfService: ({ object, after }) =>
    after.outOfService === undefined
      ? `removed the out-of-service taint from ${object}`
      : `tainted ${object} as out of service`,
  FailureTarget: transition =>
    transition.after.FailureTarget === 'True'
      ? `gave up on ${transition.object}`
      : describeCondition(transition, 'FailureTarget'),
  SuccessCriteriaMet: transition =>
    transition.after.SuccessCriteriaMet === 'True'
      ? `found that ${transition.object} had succeeded`
      : describeCondition(transition, 'SuccessCriteriaMet'),
  ...settingPhrases,
  labels: ({ object, write }) => `changed the labels of ${object}${describeOtherFields(write)}`,
  finalizers: describeFinalizers
}

/**
 * `object` is the object's name in the sentence. `aspects` are those that mattered to a later change. By default, the
 * important ones do.
 */
export function describeWrite(history: History, write: Write, object: string, aspects?: readonly string[]): string {
  const { entry } = write
  const previous = history.previous(write)
  const { kind, group } = parseObjectName(entry.object)
  const transition: Transition = {
    object,
    kind: group === '' ? kind : `${kind}.${group}`,
    before: previous?.entry.state,
    after: entry.state ?? {},
    write: entry,
    isOneRequest: previous !== undefined && isSameRequest(previous, write)
  }
  const candidates = [
    entry.changes.filter(aspect => aspects?.includes(aspect)),
    importantAspects(history, write),
    entry.changes
  ]
  const relevant = candidates.find(list => list.length > 0) ?? []
  const phrase = Object.entries(phrases).find(([aspect]) => relevant.includes(aspect))?.[1]
  if (phrase !== undefined) return phrase(transition)
  if (entry.subresource === 'status') return `updated the status of ${object}`
  return describeFields(entry, object) ?? `changed ${object}`
}
