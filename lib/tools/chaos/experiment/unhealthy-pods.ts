// Explains why an application is not ready, so that the user need not inspect a cluster that is about to be removed.

import { healthOf } from '../../../kubernetes/health/index.js'
import type { Event } from '../../../kubernetes/kinds/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { ExperimentApiClient } from './api-client.js'
import type { Task } from './cluster-interface.js'
import { isHealthy } from './expected-condition.js'

const listedPodsMax = 3

/** Returns a line for each of the first unhealthy pods, with its latest warning. */
export function* describeUnhealthyPods(client: ExperimentApiClient): Task<string[]> {
  const pods = (yield* client.listAll<TracedObject>('pods')).filter(
    pod => !isHealthy(pod) && pod.metadata.deletionTimestamp === undefined
  )
  const events = pods.length === 0 ? [] : yield* client.listAll<Event>('events.')
  return pods.slice(0, listedPodsMax).map(pod => {
    const { level, text, reason } = healthOf(pod)
    const warning = events.findLast(
      ({ type, involvedObject }) => type === 'Warning' && involvedObject.uid === pod.metadata.uid
    )
    return [`pod/${pod.metadata.name}`, text, (level === 'bad' && reason) || warning?.message]
      .filter(Boolean)
      .join(': ')
  })
}
