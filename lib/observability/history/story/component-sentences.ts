// Tells when components start and exit, and who leads.

import { overloadSubject, podOverloadActions } from '../../../kubernetes/names/index.js'
import type { ComponentEntry, DecisionEntry, WriteEntry } from '../../../runtime/trace/index.js'
import {
  describeObject,
  isOverloadEnd,
  isPodOverloadChange,
  leaderSubjects,
  overloadScopeOf,
  parseObjectName,
  type Recorded
} from '../why/index.js'
import type { ElapsedTime, Statement } from './sentence.js'
import type { StoryContext } from './story-context.js'
import { actorNameOf, describeActor, formatNameList, machineOf } from './wording.js'

const togetherUs = 50_000
const startWindowUs = 2_000_000
/** Replicas share their calls, so their queues fill and empty at about the same time. */
const overloadWindowUs = 3_000_000
const announcedStarts = new Set(['store', 'apiserver', 'kubelet'])
/** These actors run the cluster or belong to a kubelet, and start and stop with other components. */
const unreported = /^root\/(?!dns$)|\/(containers|shim|runc)$/
const electionLeases = new Set(leaderSubjects.values())

const namesOf = (addresses: readonly string[]): string => formatNameList(addresses.map(actorNameOf))

export function tellComponent(record: Recorded<ComponentEntry>, context: StoryContext): Statement | undefined {
  const { component: subject, event } = record.entry
  const name = describeActor(subject)
  if (unreported.test(subject)) return undefined
  switch (event) {
    case 'started':
      return tellStart(subject)
    case 'restarted':
      return {
        tone: 'plain',
        subject,
        text: all => (all.length === 1 ? `${name} restarts` : `${machineOf(subject)} restarts ${namesOf(all)}`),
        elapsed: () => context.sinceFault(record, { name: subject, words: 'it' }),
        merge: { key: `restarted ${machineOf(subject)}`, withinUs: togetherUs }
      }
    case 'exited':
      return tellExit(record, context)
    case 'lost leader':
      return {
        tone: 'soft',
        subject,
        reaction: 'lost leader',
        text: all => (all.length === 1 ? `${name} loses its leader` : `${all.length} stores lose their leader`),
        elapsed: () => context.sinceFault(record),
        merge: { key: event, withinUs: togetherUs }
      }
    case 'log damaged':
      return { tone: 'wrong', subject, text: `${name} finds that its log is corrupt and fetches it from the others` }
    case 'rejoined':
      return { tone: 'plain', subject, text: `${name} has caught up with the others` }
  }
}

function tellStart(subject: string): Statement | undefined {
  const actor = actorNameOf(subject)
  if (!announcedStarts.has(actor)) return undefined
  const text = (all: readonly string[]): string =>
    all.length === 1 ? `${describeActor(subject)} starts` : `${all.length} ${actor}s start`
  return { tone: 'soft', subject, text, merge: { key: `started ${actor}`, withinUs: startWindowUs } }
}

/** A fault that stops a component has a sentence of its own, and so has a leader that gives up its Lease. */
function tellExit(record: Recorded<ComponentEntry>, context: StoryContext): Statement | undefined {
  const { component: subject, reason = '' } = record.entry
  if (reason.startsWith('leadership lost') || context.faultBehind(record) !== undefined) return undefined
  return { tone: 'wrong', subject, reaction: 'exit', text: `${describeActor(subject)} exits: ${reason}` }
}

export function tellDecision(record: Recorded<DecisionEntry>, context: StoryContext): Statement | undefined {
  const { address: subject, entry } = record
  const { object, action } = entry
  const name = describeActor(subject)
  const lost = { tone: 'wrong', subject, reaction: 'lost leader' } as const
  const elapsed = () => context.sinceFault(record, { name: subject, words: 'it' })
  if (object === 'store') return tellElection(record, context)
  if (object === overloadSubject.object) return tellOverload(record, context)
  if (isPodOverloadChange(record)) return tellPodOverload(record, context)
  if (isKillAfterTimeouts(entry)) return tellProbeKill(record, context)
  if (object === 'store members') return { tone: 'plain', subject, text: `${name} has ${action}` }
  if (object === 'store resignations' && action === 'stepped down')
    return { ...lost, text: `${name} steps down as leader`, elapsed }
  if (object === 'store resignations')
    return { ...lost, tone: 'plain', text: `${name} ${action.replace('began', 'begins')}` }
  return electionLeases.has(object) ? { ...lost, text: `${name} loses its leadership and exits`, elapsed } : undefined
}

function tellOverload(record: Recorded<DecisionEntry>, context: StoryContext): Statement {
  const { address: subject, entry } = record
  const name = describeActor(subject)
  const scope = overloadScopeOf(record)
  if (isOverloadEnd(record)) return { tone: 'good', subject, text: `${name} is no longer overloaded${scope}` }
  const state = entry.action === overloadSubject.changed ? 'still overloaded' : 'overloaded'
  const text = `${name} is ${state}${scope}: ${entry.why.reason}`
  return { tone: 'wrong', subject, text, elapsed: () => context.sinceFault(record) }
}

const mergeWithReplicas = ({ object, action }: DecisionEntry): NonNullable<Statement['merge']> => ({
  key: `${action} ${object.replace(/-\w+$/, '')}`,
  withinUs: overloadWindowUs
})

/** Such a restart ends an overload, and may be too quick to show in the number of ready pods. */
const isKillAfterTimeouts = ({ action, why }: DecisionEntry): boolean =>
  action.startsWith('killed the container') && why.reason?.includes('probe had timed out') === true

function tellProbeKill(record: Recorded<DecisionEntry>, context: StoryContext): Statement {
  const { object: subject, why } = record.entry
  const pod = describeObject(subject, '')
  const text = (all: readonly string[]): string =>
    all.length === 1
      ? `${describeActor(record.address)} restarts ${pod}: ${why.reason}`
      : `${all.length} pods are restarted, such as ${pod.slice('pod '.length)}: ${why.reason}`
  return {
    tone: 'wrong',
    subject,
    text,
    elapsed: () => context.sinceFault(record),
    merge: mergeWithReplicas(record.entry)
  }
}

function tellPodOverload(record: Recorded<DecisionEntry>, context: StoryContext): Statement {
  const { object: subject, action, why } = record.entry
  const pod = describeObject(subject, '')
  const merge = mergeWithReplicas(record.entry)
  const tell = (state: string, all: readonly string[]): string =>
    all.length === 1 ? `${pod} is ${state}` : `${all.length} pods are ${state}, such as ${pod.slice('pod '.length)}`
  if (action === podOverloadActions.ended)
    return { tone: 'good', subject, text: all => tell('no longer overloaded', all), merge }
  const text = (all: readonly string[]): string => `${tell('overloaded', all)}: ${why.reason}`
  return { tone: 'wrong', subject, text, elapsed: () => context.sinceFault(record), merge }
}

function tellElection(record: Recorded<DecisionEntry>, context: StoryContext): Statement {
  const previous = context.causes.changesOf('store').findLast(({ position }) => position < record.position)
  const term = record.entry.action.slice(record.entry.action.lastIndexOf(' ') + 1)
  const statement = tellTakeover(record, record.address, previous?.address, context)
  return { ...statement, text: `${statement.text} in term ${term}` }
}

function tellTakeover(
  record: Recorded,
  leader: string,
  predecessor: string | undefined,
  context: StoryContext
): Statement {
  const isAgain = predecessor === leader
  const mention =
    predecessor === undefined ? undefined : { name: predecessor, words: isAgain ? 'it' : 'its predecessor' }
  return {
    tone: 'lead',
    subject: leader,
    reaction: 'new leader',
    text: `${describeActor(leader)} becomes leader${isAgain ? ' again' : ''}`,
    elapsed: (): ElapsedTime | undefined => context.sinceFault(record, mention)
  }
}

export function tellLease(record: Recorded<WriteEntry>, context: StoryContext): Statement | undefined {
  const { object, changes, state, from } = record.entry
  if (!changes.includes('holder') && !changes.includes('created')) return undefined
  const { namespace, name } = parseObjectName(object)
  // Nodes and API servers use Leases as heartbeats. Nobody competes for those.
  if (namespace === 'kube-node-lease' || (namespace === 'kube-system' && name.startsWith('apiserver-')))
    return undefined
  const lease = `the Lease ${namespace}/${name}`
  if (state?.holder === undefined)
    return changes.includes('created') ? undefined : { tone: 'wrong', subject: object, text: `Nobody holds ${lease}` }
  if (!electionLeases.has(object) || from === undefined)
    return { tone: 'lead', subject: object, text: `${state.holder} takes ${lease}` }
  const previous = context.causes.previous(record)
  return tellTakeover(record, from, previous?.entry.from, context)
}
