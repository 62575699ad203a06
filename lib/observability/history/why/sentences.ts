// Turns one record of the history into a sentence in the past tense.

import { missedRemoval } from './causes.js'
import type { Fault } from './fault-spans.js'
import { type Change, type History, isWrite, type Write } from './history.js'
import { importantAspects, isSameRequest } from './importance.js'
import { describeActor, fillIn, machineOf, parseObjectName } from './names.js'

type State = Readonly<Record<string, string | undefined>>

interface Transition {
  readonly kind: string
  readonly before: State
  readonly after: State
  readonly write: Write['entry']
  /** Whether the previous write belongs to the same deletion request. */
  readonly isOneRequest: boolean
}

const listOf = (text: string | undefined): string[] => text?.split(',') ?? []
const added = (before: string | undefined, after: string | undefined): string[] =>
  listOf(after).filter(item => !listOf(before).includes(item))
const deletionVerb = ({ write }: Transition): string => (write.subresource === 'eviction' ? 'evicted {}' : 'deleted {}')

const describeTaints =
  (effect: string) =>
  ({ before, after }: Transition): string => {
    const keys = added(before[effect], after[effect])
    if (keys.length > 0) return `tainted {} with ${keys.map(key => `${key}:${effect}`).join(' and ')}`
    return `removed the taint ${added(after[effect], before[effect]).join(' and ')} from {}`
  }

const describePressure =
  (type: string) =>
  ({ after }: Transition): string =>
    after[type] === 'True' ? `reported ${type} on {}` : `reported that {} no longer has ${type}`

/** The words for each aspect. If a write changed several, the first one in this table describes it. */
const phrases: Readonly<Record<string, (transition: Transition) => string>> = {
  created: ({ kind, after }) => (kind === 'Lease' && after.holder !== undefined ? 'took {}' : 'created {}'),
  deleted(transition) {
    const { before, write, isOneRequest } = transition
    if (write.changes.includes('finalizers')) return 'removed the last finalizer, and with it {}'
    const wasRunning = before.node !== undefined && before.phase === 'Running'
    if (wasRunning && write.from === undefined && write.subresource === undefined) return 'force-deleted {}'
    return before.terminating === undefined || isOneRequest ? deletionVerb(transition) : 'removed {}'
  },
  terminating: deletionVerb,
  holder: ({ after }) => (after.holder === undefined ? 'released {}' : 'took {}'),
  node: ({ after }) => `assigned {} to ${after.node}`,
  template: () => 'changed the pod template of {}',
  replicas: ({ before, after }) =>
    `scaled {} ${before.replicas === undefined ? '' : `from ${before.replicas} `}to ${after.replicas}`,
  suspended({ kind, after }) {
    if (after.suspended === undefined) return 'resumed {}'
    return kind === 'Deployment' ? 'paused {}' : 'suspended {}'
  },
  unschedulable: ({ after }) => (after.unschedulable === undefined ? 'uncordoned {}' : 'cordoned {}'),
  NoExecute: describeTaints('NoExecute'),
  owner: ({ after }) =>
    after.owner === undefined ? 'removed the owner of {}' : `gave {} the owner ${after.owner.replace('/', ' ')}`,
  spec: ({ write }) => `changed the ${write.changes.includes('annotations') ? 'annotations' : 'spec'} of {}`,
  edits: () => 'changed the spec of {}',
  phase: ({ after }) => `marked {} ${after.phase ?? 'as having no phase'}`,
  Failed: ({ after }) => (after.Failed === 'True' ? 'marked {} Failed' : 'no longer reported {} as Failed'),
  Complete: ({ after }) => (after.Complete === 'True' ? 'marked {} Complete' : 'no longer reported {} as Complete'),
  Progressing: ({ after }) =>
    after.Progressing === 'False' ? 'marked the rollout of {} as failed' : 'reported progress of {}',
  Ready({ kind, after, write }) {
    if (after.Ready === 'Unknown' && kind === 'Node') return 'marked {} unreachable'
    if (after.Ready !== 'True') return 'marked {} not ready'
    return write.changes.includes('restarts')
      ? `marked {} ready after restart ${after.restarts ?? 0}`
      : 'marked {} ready'
  },
  restarts: ({ after }) => `reported restart ${after.restarts ?? 0} of {}`,
  Available: ({ after }) => (after.Available === 'True' ? 'marked {} available' : 'marked {} unavailable'),
  MemoryPressure: describePressure('MemoryPressure'),
  DiskPressure: describePressure('DiskPressure'),
  PIDPressure: describePressure('PIDPressure'),
  NoSchedule: describeTaints('NoSchedule'),
  gates: ({ after }) =>
    after.gates === undefined ? 'removed the scheduling gates of {}' : 'changed the scheduling gates of {}',
  outOfService: ({ after }) =>
    after.outOfService === undefined ? 'put {} back in service' : 'tainted {} as out of service',
  FailureTarget: () => 'gave up on {}',
  SuccessCriteriaMet: () => 'found that {} had succeeded',
  parallelism: ({ after }) => `set the parallelism of {} to ${after.parallelism}`,
  deadline: ({ after }) =>
    after.deadline === undefined ? 'removed the deadline of {}' : `set the deadline of {} to ${after.deadline} s`,
  schedule: ({ after }) => `set the schedule of {} to "${after.schedule}"`,
  updateStrategy: ({ after }) => `set the update strategy of {} to ${after.updateStrategy}`,
  firstOrdinal: ({ after }) => `set the first ordinal of {} to ${after.firstOrdinal ?? 0}`,
  historyLimit: ({ after }) => `set the revisionHistoryLimit of {} to ${after.historyLimit}`,
  labels: () => 'changed the labels of {}',
  finalizers({ before, after }) {
    const removed = added(after.finalizers, before.finalizers)
    return removed.length > 0 ? `removed the finalizer ${removed.join(' and ')} from {}` : 'added a finalizer to {}'
  }
}

/** `aspects` are those that mattered to a later change. By default, the important ones do. */
function describeWrite(history: History, write: Write, aspects: readonly string[] | undefined): string {
  const { entry } = write
  const previous = history.write(entry.previous)
  const before = previous?.entry.state ?? {}
  const isOneRequest = previous !== undefined && isSameRequest(previous, write)
  const transition = {
    kind: parseObjectName(entry.object).kind,
    before,
    after: entry.state ?? {},
    write: entry,
    isOneRequest
  }
  const candidates = [
    entry.changes.filter(aspect => aspects?.includes(aspect)),
    importantAspects(history, write),
    entry.changes
  ]
  const relevant = candidates.find(list => list.length > 0) ?? []
  const phrase = Object.entries(phrases).find(([aspect]) => relevant.includes(aspect))?.[1]
  return phrase?.(transition) ?? (entry.subresource === 'status' ? 'updated the status of {}' : 'changed {}')
}

export function authorOf(change: Change): string {
  const { why } = change.entry
  if (why?.author !== undefined) return why.author
  if (!isWrite(change)) return describeActor(change.address)
  const { from, user, program } = change.entry
  if (from === undefined) return `${program === 'unknown' ? 'A client' : program} (user ${user})`
  return machineOf(from) === 'root' ? 'You' : describeActor(from)
}

export function describeChange(history: History, change: Change, subject: string, aspects?: readonly string[]): string {
  const { object, why } = change.entry
  const action = isWrite(change) ? describeWrite(history, change, aspects) : change.entry.action
  const reason = why?.reason === undefined ? '' : `, because ${why.reason}`
  return (
    toSentence(`${authorOf(change)} ${fillIn(action, object, subject)}${reason}`) + describeStaleCache(history, change)
  )
}

function describeStaleCache(history: History, change: Change): string {
  const cause = change.entry.why?.causes.find(cause => typeof cause === 'object' && cause.type === 'cache')
  if (cause === undefined || missedRemoval(history, cause, change) === undefined) return ''
  return ` It took over a pod that had already been removed, because ${cause.server} had listed it from a stale cache.`
}

/** Adds a full stop, and capitalizes the first word unless it may be a name. */
export function toSentence(text: string): string {
  const capitalized = text.replace(
    /^(?:the|pod|thread|messages) /,
    word => word.charAt(0).toUpperCase() + word.slice(1)
  )
  return /[.!?]$/.test(text) ? capitalized : `${capitalized}.`
}

const irregularVerbs: Readonly<Record<string, string>> = {
  cut: 'cut',
  drop: 'dropped',
  make: 'made',
  set: 'set',
  shut: 'shut',
  stop: 'stopped'
}

/** A fault describes itself in the present tense, as in `You kill worker-1`. */
export function describeFault({ entry }: Fault): string {
  const pastOf = (verb: string): string =>
    (Object.hasOwn(irregularVerbs, verb) ? irregularVerbs[verb] : undefined) ?? verb.replace(/e?$/, 'ed')
  return toSentence(entry.text.replace(/^You (\w+)/, (_, verb: string) => `You ${pastOf(verb)}`))
}
