// Finds the periods in which pods got more calls than they could serve, and says which of them are still going on.

import { podOverloadActions } from '../../../kubernetes/names/index.js'
import type { ClusterView } from './availability.js'
import { stops } from './fault-spans.js'
import { type Change, type Decision, type History, isWrite, type Recorded } from './history.js'
import { isPodOf } from './lost-pods.js'
import { describeObject, parseObjectName } from './names.js'
import { toSentence } from './sentences.js'
import type { Waiting } from './waiting.js'

export interface PodOverloadPeriod {
  readonly start: Decision
  /** The time on the cluster's clock. It is infinite while the overload lasts. */
  readonly untilMs: number
}

/** A kubelet's decisions about a container that has stopped, or is about to. Its queue goes with it. */
const stopPattern = /^(?:killed the container|saw the container|found the container .* gone$)/

const actionOf = ({ entry }: Recorded): string => (entry.type === 'decision' ? entry.action : '')
const isStart = (change: Change): change is Decision => actionOf(change) === podOverloadActions.began

export const isPodOverloadChange = (record: Recorded): boolean =>
  actionOf(record) === podOverloadActions.began || actionOf(record) === podOverloadActions.ended

function endsOverload(change: Change): boolean {
  if (isWrite(change)) return change.entry.changes.includes('deleted')
  return actionOf(change) === podOverloadActions.ended || stopPattern.test(actionOf(change))
}

function periodOf(history: History, start: Decision): PodOverloadPeriod {
  const { address, position, entry } = start
  const end = history.changesOf(entry.object).find(change => change.position > position && endsOverload(change))
  const outage = history.faults.all.find(span => span.fault.position > position && stops(span, address))
  const endTimes = [end?.clusterMs, outage?.fromMs, history.lives.exitAfter(address, position)?.clusterMs]
  return { start, untilMs: Math.min(...endTimes.filter(ms => ms !== undefined)) }
}

const podsIn = (history: History): string[] => [...history.objects().filter(object => object.startsWith('Pod/'))]

export const findPodOverloads = (history: History): PodOverloadPeriod[] =>
  podsIn(history).flatMap(pod =>
    history
      .changesOf(pod)
      .filter(isStart)
      .map(start => periodOf(history, start))
  )

function findLastingOverload(history: History, pod: string): Decision | undefined {
  const start = history.changesOf(pod).findLast(isStart)
  return start !== undefined && periodOf(history, start).untilMs === Number.POSITIVE_INFINITY ? start : undefined
}

/** The record has no labels, so a pod counts for a Service if a flood of that Service has overloaded it. */
function belongsTo(history: History, { entry, position }: Decision, object: string): boolean {
  const { kind, namespace, name } = parseObjectName(object)
  if (kind !== 'Service') return isPodOf(history, history.lastWriteOf(entry.object), object)
  const floodsIt = (id: string): boolean =>
    history.faults.find(id, position)?.entry.targets.includes(`service/${namespace}/${name}`) === true
  return entry.why.causes.some(cause => typeof cause === 'object' && cause.type === 'fault' && floodsIt(cause.id))
}

/** Says that a pod is overloaded, or that pods of a workload or a Service are. The first one stands for the others. */
export function overloadWaitsOf({ history, components }: ClusterView, subject: string): Waiting[] {
  const isPod = subject.startsWith('Pod/')
  const [start, ...others] = (isPod ? [subject] : podsIn(history))
    .flatMap(pod => findLastingOverload(history, pod) ?? [])
    .filter(overload => isPod || belongsTo(history, overload, subject))
  if (start === undefined) return []
  const { object, why } = start.entry
  const shim = components.find(({ address }) => address === start.address)
  const { reason } = shim?.overloads?.find(({ pod }) => `Pod/${pod}` === object) ?? why
  const more = others.length === 0 ? '' : `, and so ${others.length === 1 ? 'is' : 'are'} ${others.length} more`
  const text = toSentence(`${describeObject(object, subject)} is overloaded${more}: ${reason}`)
  return [{ object, text, origins: [], hold: { record: start, causes: [start.entry.id] } }]
}
