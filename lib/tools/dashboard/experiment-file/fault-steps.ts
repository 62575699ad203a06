// Translates faults and the actions that end them.
//
// Another run has other pod names and may elect other leaders, so a step names such a target by its pattern or role.
// An action that ends such a fault, or names a fault's ID, becomes the fault's `for`. It then also goes away if a study
// leaves the fault out.

import { camelCase, defaultOf, type Fault, faultKindOf, faultOptionsOf, formatOption } from '../../../faults/index.js'
import { leadershipOf } from '../../../kubernetes/health/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { leadersAt } from '../../../observability/history/story/index.js'
import type { Recorded } from '../../../observability/history/why/index.js'
import type { ActorRecord, FaultEntry } from '../../../runtime/trace/index.js'
import { patternOf } from './object-steps.js'
import { leaveOut, type TimedAction, type Translation } from './step.js'

type TimedFault = TimedAction<Fault>
type FaultRecord = Recorded<FaultEntry>

const electedRoles = ['store', 'scheduler', 'controller-manager']

const endsFaults = ({ deed }: TimedFault): boolean => faultKindOf(deed).endsFaults === true

export function translateFaults(
  history: ClusterHistory,
  actions: readonly TimedFault[]
): Map<TimedAction, Translation> {
  const unclaimed = new Set(history.causes.at().faults.started)
  // If some steps named a role and others a machine or a member, two of them could hit the same member by chance.
  const usesRoles = !actions.some(action => namesMachine(action) || namesReplica(history, action))
  const translations = new Map<TimedAction, Translation>()
  for (const [index, action] of actions.entries()) {
    if (translations.has(action)) continue
    if (endsFaults(action)) {
      translations.set(action, toStep(action.deed))
      continue
    }
    const later = actions.slice(index + 1)
    const record = findRecord(unclaimed, action, later)
    if (record === undefined) {
      translations.set(action, leaveOut('it was rejected, or was already active'))
      continue
    }
    unclaimed.delete(record)
    const { translation, absorbed } = translateFault(history, { action, record, later, usesRoles })
    translations.set(action, translation)
    for (const ending of absorbed) translations.set(ending, {})
  }
  return translations
}

const namesMachine = ({ deed }: TimedFault): boolean =>
  deed.targets.some(target => /(^|,)control-\d+(,|$)/.test(target))

/** Whether a fault hits a replica that no role describes, as during an election. */
function namesReplica(history: ClusterHistory, action: TimedFault): boolean {
  const { atUs, deed } = action
  const hitsReplica = deed.targets.some(list =>
    list.split(',').some(name => replicasOf(history, name, atUs).length > 1)
  )
  return hitsReplica && !endsFaults(action) && generalize(history, action, true) === deed
}

/** A fault begins before the next one of its kind is requested, unless the run was paused between the two. */
function findRecord(records: Iterable<FaultRecord>, { atUs, deed }: TimedFault, later: readonly TimedFault[]) {
  const next = later.find(other => other.deed.action === deed.action && other.atUs > atUs)
  const isInTime = (us: number): boolean => us >= atUs && us < (next?.atUs ?? Number.POSITIVE_INFINITY)
  return [...records].find(record => record.entry.action === deed.action && isInTime(record.atUs))
}

interface BegunFault {
  readonly action: TimedFault
  readonly record: FaultRecord
  readonly later: readonly TimedFault[]
  readonly usesRoles: boolean
}

/** `absorbed` has the later actions that the step's `for` replaces. */
function translateFault(history: ClusterHistory, { action, record, later, usesRoles }: BegunFault) {
  const [target] = action.deed.targets
  const { id } = record.entry
  const fault = generalize(history, action, usesRoles)
  const isRenamed = fault !== action.deed
  const comment = isRenamed ? `This was ${target}.` : undefined
  const endedMs = history.causes.at().faults.endOf(record)
  const endsIt = ({ atUs, deed }: TimedFault): boolean =>
    deed.targets[0] === id ||
    (isRenamed && deed.targets[0] === target && endedMs !== undefined && history.time.msAt(atUs) <= endedMs + 1)
  const endings = later.filter(other => endsFaults(other) && endsIt(other))
  if (endings.length === 0) return { translation: toStep(fault, comment), absorbed: [] }
  if (endedMs === undefined || !('forMs' in faultOptionsOf(faultKindOf(fault))))
    return { translation: toStep({ ...fault, id }, comment), absorbed: [] }
  const forMs = Math.max(1, roundDuration(endedMs - record.clusterMs))
  return { translation: toStep({ ...fault, stayDown: false, forMs } as Fault, comment), absorbed: endings }
}

/** A person's timing is not worth more digits, unless they acted in slow motion. */
export const roundDuration = (ms: number): number =>
  ms < 1_000 ? Math.round(ms / 10) * 10 : Math.round(ms / 100) * 100

/** Returns the same fault if its target means the same in every run. */
function generalize(history: ClusterHistory, { atUs, deed }: TimedFault, usesRoles: boolean): Fault {
  const [target = '', ...others] = deed.targets
  const [, namespace = 'default', name] = /^pods?\/(?:([^/]+)\/)?([^/]+)$/.exec(target) ?? []
  const pod = name === undefined ? undefined : history.objectAt(`pods/${namespace}/${name}`, atUs)
  const pattern = pod ? patternOf(pod) : undefined
  if (pattern !== undefined) {
    const path = namespace === 'default' ? pattern : `${namespace}/${pattern}`
    return { ...deed, targets: [`pod/${path}`, ...others], pick: 1 } as Fault
  }
  const role = usesRoles && others.length === 0 ? roleOf(history, target, atUs) : undefined
  return role === undefined ? deed : { ...deed, targets: [role] }
}

/**
 * Returns the replicas among which this actor can be elected. The state just before the action counts, because a kill
 * takes effect in the same microsecond.
 */
function replicasOf(history: ClusterHistory, address: string, atUs: number): ActorRecord[] {
  const { actor = '' } = history.actorAt(address, atUs - 1) ?? {}
  return electedRoles.includes(actor) ? history.actorsAt(atUs - 1).filter(each => each.actor === actor) : []
}

function roleOf(history: ClusterHistory, address: string, atUs: number): string | undefined {
  const replicas = replicasOf(history, address, atUs)
  const { actor, state } = replicas.find(each => each.address === address) ?? {}
  if (replicas.length < 2 || state !== 'running') return undefined
  const leaders = leadersAt(history, atUs - 1, replicas)
  if (leadershipOf(replicas).elected === address) return `${actor}:leader`
  return leaders.size === 1 && !leaders.has(address) ? `${actor}:follower` : undefined
}

function toStep(fault: Fault, comment?: string): Translation {
  const { action, targets, id } = fault
  const values: Readonly<Record<string, unknown>> = { ...fault }
  const options = Object.entries(faultOptionsOf(faultKindOf(fault))).flatMap(([field, option]) => {
    const value = values[field]
    if (value === undefined || value === false || value === defaultOf(option)) return []
    const text = formatOption(option, value)
    const isPlain = typeof value === 'boolean' || (option.type !== 'duration' && text === String(value))
    return [[camelCase(option.flag), isPlain ? value : text]]
  })
  const fields = { action, ...(targets.length > 0 && { targets }), ...Object.fromEntries(options), ...(id && { id }) }
  const words = [action, ...(targets.length > 0 ? targets : ['all'])]
  return { step: { words, fields: { fault: fields }, ...(comment && { comment }) } }
}
