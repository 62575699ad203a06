// Finds what keeps a workload from getting a ready pod, from what the scheduler, the controllers and the kubelets said.

import { healthOf } from '../../../kubernetes/health/index.js'
import type { Event, Pod } from '../../../kubernetes/kinds/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { Obstacle } from './cause.js'
import { objectName, phaseOf, workloadName } from './observations.js'

export interface Blockage {
  readonly obstacle: Obstacle
  readonly detail: string
}

const detailLengthMax = 300
const patterns: readonly (readonly [Obstacle, RegExp])[] = [
  ['webhook', /failed calling webhook/],
  ['quota', /exceeded quota/],
  ['disk', /Multi-Attach|ReadWriteOncePod/],
  ['spread', /topology spread constraints/],
  ['scheduling', /nodes are available/]
]

export const blockageOf = (message: string): Blockage => ({
  obstacle: patterns.find(([, pattern]) => pattern.test(message))?.[0] ?? 'other',
  detail: message
    .replace(/ (no new claims|preemption:).*/s, '')
    .slice(0, detailLengthMax)
    .replace(/[\s:]+$/, '')
})

const lastSeenOf = ({ series, lastTimestamp, eventTime, metadata }: Event): string =>
  series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata.creationTimestamp ?? ''

export const lastWarning = (events: readonly Event[], matches: (event: Event) => boolean): string | undefined =>
  events
    .filter(event => event.type === 'Warning' && matches(event))
    .sort((a, b) => (lastSeenOf(a) < lastSeenOf(b) ? -1 : 1))
    .at(-1)?.message

/** Returns undefined if the workload is healthy, and has no pod that waits. */
export function findBlockage(
  workload: TracedObject,
  pods: readonly Pod[],
  events: readonly Event[]
): Blockage | undefined {
  const { kind, metadata, spec } = workload
  const own = pods.filter(
    pod => workloadName(pod) === objectName(workload) && !['Failed', 'Succeeded'].includes(pod.status?.phase ?? '')
  )
  const unready = own.find(pod => phaseOf(pod) === 'unready')
  if (unready !== undefined) {
    const { text, reason } = healthOf(unready as unknown as TracedObject)
    const isCurrent = (event: Event): boolean => event.reason !== 'FailedScheduling' || !unready.spec.nodeName
    const warning = lastWarning(events, event => event.involvedObject.uid === unready.metadata.uid && isCurrent(event))
    const blockage = blockageOf(`${unready.metadata.name} is not ready: ${warning ?? (reason || text)}`)
    const holdsBackOthers =
      spec.podManagementPolicy === 'OrderedReady' && own.length < spec.replicas && unready.status?.phase === 'Running'
    return holdsBackOthers ? { ...blockage, obstacle: 'start-order' } : blockage
  }
  const { level, text } = healthOf(workload)
  if (level === 'good' || level === 'over') return undefined
  const isOfCreator = ({ reason, involvedObject: { name = '', namespace } }: Event): boolean =>
    reason === 'FailedCreate' &&
    namespace === metadata.namespace &&
    (kind === 'Deployment' ? name.replace(/-\w+$/, '') : name) === metadata.name
  return blockageOf(lastWarning(events, isOfCreator) ?? text)
}
