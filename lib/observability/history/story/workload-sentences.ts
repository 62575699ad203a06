// Tells the writes that people notice: those to nodes, to workloads such as Deployments, and to their pods.

import { formatCount } from '../../../runtime/std/index.js'
import type { WriteEntry } from '../../../runtime/trace/index.js'
import { authorOf, type ObjectState, parseObjectName, type Recorded } from '../why/index.js'
import type { ElapsedTime, Statement } from './sentence.js'
import type { StoryContext } from './story-context.js'
import { formatNameList } from './wording.js'

type Write = Recorded<WriteEntry>

/** A write, with the aspects that it replaced if the history has them. */
interface Transition {
  readonly write: Write
  readonly kind: string
  readonly name: string
  readonly before: ObjectState | undefined
  readonly after: ObjectState
  changed(aspect: string): boolean
}

const togetherUs = 500_000
const mergeWindowUs = 1_000_000
const workloadKinds = /^((Deployment|StatefulSet|DaemonSet|ReplicaSet)\.apps|Job\.batch|Pod)\//
const evictors = /^(taint-eviction|device-taint-eviction)/

export function tellObject(write: Write, context: StoryContext): Statement | undefined {
  const { object, changes, state: after = {} } = write.entry
  const isNode = object.startsWith('Node/')
  if (changes.length === 0 || !(isNode || workloadKinds.test(object))) return undefined
  const before = context.causes.previous(write)?.entry.state
  const transition = { write, ...parseObjectName(object), before, after, changed: changes.includes.bind(changes) }
  if (isNode) return tellNode(transition, context)
  const ofPod = transition.kind === 'Pod' ? tellPod(transition, context) : undefined
  return ofPod ?? (after.owner === undefined ? tellWorkload(transition, context) : undefined)
}

/** Returns a statement that lists its subjects if several have the same fact. */
function listing(
  tone: Statement['tone'],
  { kind, name }: Transition,
  singular: string,
  plural: string,
  withinUs = togetherUs
): Statement {
  const text = (names: readonly string[]) => (names.length === 1 ? singular : `${formatNameList(names)} ${plural}`)
  return { tone, subject: name, text, merge: { key: `${kind} ${plural}`, withinUs } }
}

function tellNode(transition: Transition, context: StoryContext): Statement | undefined {
  const { write, name, before, after, changed } = transition
  const tell = (tone: Statement['tone'], singular: string, plural: string): Statement =>
    listing(tone, transition, `${name} ${singular}`, plural, mergeWindowUs)
  if (changed('created')) return tell('plain', 'joins', 'join')
  if (changed('deleted')) return tell('plain', 'leaves', 'leave')
  if (!changed('Ready')) return undefined
  if (after.Ready === 'True') {
    const isFirst = startOfWait(write, context, isReady)?.entry.changes.includes('created') === true
    return isFirst ? tell('plain', 'is Ready', 'are Ready') : tell('plain', 'is Ready again', 'are Ready again')
  }
  if (before !== undefined && before.Ready !== 'True') return undefined
  const elapsed = () => context.sinceFault(write, { name: `${name}/kubelet`, words: 'it' })
  return { ...tell('wrong', 'is NotReady', 'are NotReady'), reaction: 'lost node', elapsed }
}

function tellPod(transition: Transition, context: StoryContext): Statement | undefined {
  const { write, name, before, after, changed } = transition
  const owner = ownerOf(transition, context)
  const tell = (key: string, text: (count: number) => string): Statement => ({
    tone: 'wrong',
    subject: name,
    reaction: 'lost pod',
    text: names => text(names.length),
    merge: { key: `pods ${key}`, withinUs: mergeWindowUs }
  })
  const are = (count: number): string => (count === 1 ? 'is' : 'are')
  const isEviction = write.entry.subresource === 'eviction' || evictors.test(authorOf(write))
  if (changed('terminating') && isEviction && after.node !== undefined)
    return tell(`evicted ${after.node}`, count => `${formatCount(count, 'pod')} on ${after.node} ${are(count)} evicted`)
  if (changed('terminating') && owner !== undefined) {
    const deleted = tell(`deleted ${owner}`, count => `${formatCount(count, 'pod')} of ${owner} ${are(count)} deleted`)
    return { ...deleted, tone: 'soft', reaction: undefined }
  }
  const isNewProblem = changed('problem') && before?.problem === undefined && after.terminating === undefined
  if (!isNewProblem || after.problem === undefined) return undefined
  return tell(`${owner ?? name} ${after.problem}`, count => {
    const one = owner === undefined ? `Pod ${name}` : `A pod of ${owner}`
    const subject = count === 1 ? one : `${count} pods of ${owner}`
    if (after.problem === 'Unschedulable') return `${subject} ${count === 1 ? 'does' : 'do'} not fit on any node`
    return `${subject} ${count === 1 ? 'fails' : 'fail'}: ${after.problem}`
  })
}

/** Returns the name of a pod's owner. For a ReplicaSet's pod this is the Deployment, if the history has it. */
function ownerOf({ write, after }: Transition, { causes }: StoryContext): string | undefined {
  const [kind, name] = after.owner?.split('/') ?? []
  if (kind !== 'ReplicaSet') return name
  const replicaSet = `ReplicaSet.apps/${parseObjectName(write.entry.object).namespace}/${name}`
  const [first] = causes.changesOf(replicaSet)
  const owner = first?.entry.type === 'write' ? first.entry.state?.owner : undefined
  return owner?.split('/')[1] ?? name
}

function tellWorkload(transition: Transition, context: StoryContext): Statement | undefined {
  const { kind, name, before, after, changed } = transition
  const pods = formatCount(Number(after.replicas), 'pod')
  if (changed('created')) {
    const singular = after.replicas === undefined ? 'is created' : `requests ${pods}`
    return listing('plain', transition, `${kind} ${name} ${singular}`, 'are created')
  }
  if (changed('deleted')) return listing('plain', transition, `${kind} ${name} is deleted`, 'are deleted')
  if (after.terminating !== undefined) return undefined
  if (changed('replicas')) {
    const from = before?.replicas === undefined ? '' : ` from ${before.replicas}`
    return listing('plain', transition, `${name} is scaled${from} to ${pods}`, 'are scaled')
  }
  if (changed('spec')) return listing('plain', transition, `${name} is updated`, 'are updated')
  if (kind === 'Job') return tellJob(transition)
  return kind === 'Pod' ? tellReadiness(transition, context) : tellReplicas(transition, context)
}

function tellJob(transition: Transition): Statement | undefined {
  const { name, after, changed } = transition
  if (changed('Complete') && after.Complete === 'True')
    return listing('good', transition, `Job ${name} is complete`, 'are complete')
  const hasFailed = changed('Failed') && after.Failed === 'True'
  return hasFailed ? listing('wrong', transition, `Job ${name} has failed`, 'have failed') : undefined
}

function tellReadiness(transition: Transition, context: StoryContext): Statement | undefined {
  const { write, name, before, after, changed } = transition
  if (changed('phase') && after.phase === 'Succeeded')
    return listing('good', transition, `Pod ${name} has finished`, 'have finished')
  if (!changed('Ready')) return undefined
  if (after.Ready === 'True') {
    const start = startOfWait(write, context, isReady)
    const elapsed = () => elapsedSince(write, start, context)
    return { ...listing('good', transition, `Pod ${name} is ready`, 'are ready'), elapsed }
  }
  // A new pod is not ready yet, and has lost nothing.
  if (before === undefined ? after.phase !== 'Running' : before.Ready !== 'True') return undefined
  return { ...listing('wrong', transition, `Pod ${name} is not ready`, 'are not ready'), reaction: 'lost pod' }
}

function tellReplicas(transition: Transition, context: StoryContext): Statement | undefined {
  const { write, name, before, after, changed } = transition
  const wanted = Number(after.replicas ?? after.wantedPods)
  const ready = Number(after.readyPods)
  const hasSettled = changed('settled') && after.settled !== undefined
  const hasLostPod = changed('readyPods') && ready < wanted && (changed('settled') || ready < Number(before?.readyPods))
  if (wanted === 0 || !(hasSettled || hasLostPod)) return undefined
  const start = startOfWait(write, context, state => state.settled !== undefined)
  const isRollout = start !== undefined && isSpecChange(start)
  if (hasSettled) {
    const all = wanted === 1 ? 'its pod ready' : `all ${wanted} pods ready`
    const text = `${name} has ${all}${isRollout || start === undefined ? '' : ' again'}`
    return { tone: 'good', subject: name, text, elapsed: () => elapsedSince(write, start, context) }
  }
  // Pods are missing on purpose while a new spec is rolled out.
  if (isRollout) return undefined
  const text = `${name} has ${ready} of ${formatCount(wanted, 'pod')} ready`
  const merge = { key: `lacking ${write.entry.object}`, withinUs: togetherUs, as: 'update' } as const
  return { tone: 'wrong', subject: name, reaction: 'lost pod', text, merge }
}

const isReady = (state: ObjectState): boolean => state.Ready === 'True'
const isSpecChange = ({ entry }: Write): boolean => entry.changes.includes('spec') || entry.changes.includes('created')

/** Returns the last change of an object's spec, or else the write at which it stopped being healthy. */
function startOfWait(write: Write, { causes }: StoryContext, isHealthy: (state: ObjectState) => boolean) {
  let start: Write | undefined
  for (const earlier of causes.lineage(causes.previous(write))) {
    if (isHealthy(earlier.entry.state ?? {})) return start
    if (isSpecChange(earlier)) return earlier
    start = earlier
  }
  return undefined
}

function elapsedSince(write: Write, start: Write | undefined, context: StoryContext): ElapsedTime | undefined {
  if (start === undefined) return undefined
  const { changes } = start.entry
  if (changes.includes('created')) return context.elapsed(write, start, 'it was created')
  if (changes.includes('replicas')) return context.elapsed(write, start, 'it was scaled')
  if (changes.includes('spec')) return context.elapsed(write, start, 'it was updated')
  const fault = context.faultBehind(start)
  return fault === undefined ? context.elapsed(write, start, 'it was last ready') : context.since(write, fault)
}
