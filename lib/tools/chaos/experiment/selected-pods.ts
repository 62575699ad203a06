// Finds the pods behind a Service, and the pod or node that `podOf` or `nodeOf` makes the target of a fault.

import type { EndpointSlice } from '../../../kubernetes/kinds/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from './api-client.js'
import { type ExperimentHost, ExperimentRunError, sleep, type Task } from './cluster-interface.js'
import { type TargetCommand, withinMsDefault } from './experiment.js'

export interface ResolvedTarget {
  readonly target: string
  readonly description: string
}

const retryMs = 500

export const targetOf = ({ metadata, spec }: TracedObject, hits: TargetCommand['hits']): ResolvedTarget =>
  hits === 'node'
    ? { target: spec.nodeName, description: `${metadata.name}'s node ${spec.nodeName}` }
    : { target: `pod/${metadata.namespace}/${metadata.name}`, description: metadata.name }

/** Returns the pods that are ready endpoints of a Service, whether a selector chose them or the application did. */
export function* findEndpointPods(client: ExperimentApiClient, name = '', namespace = 'default'): Task<TracedObject[]> {
  const slices = yield* client.list({
    ...selectAll('endpointslices'),
    namespace,
    selector: `kubernetes.io/service-name=${name}`
  })
  const addresses = (slices.ok ? (slices.value.items as unknown as EndpointSlice[]) : [])
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap(endpoint => (endpoint.conditions?.ready === false ? [] : endpoint.addresses))
  const pods = yield* client.list({ ...selectAll('pods'), namespace })
  return pods.ok
    ? pods.value.items.filter(({ status }) => status?.phase === 'Running' && addresses.includes(status.podIP))
    : []
}

/** It waits for an endpoint of a Service, because an election may be under way. */
export function* resolveSelection(
  host: ExperimentHost,
  client: ExperimentApiClient,
  selection: NonNullable<TargetCommand['selection']>,
  hits: TargetCommand['hits']
): Task<ResolvedTarget> {
  const { resource, name, namespace, index, path } = selection
  for (const deadlineMs = host.nowMs() + withinMsDefault; ; yield* sleep(host, retryMs)) {
    const list = yield* client.list(selection)
    if (!list.ok) throw new ExperimentRunError(describeApiError(list.error), path)
    const isService = resource === 'services' && list.value.items.length > 0
    const pods = isService
      ? yield* findEndpointPods(client, name, namespace)
      : list.value.items.filter(({ status }) => status?.phase === 'Running')
    if (pods[index] !== undefined) return targetOf(pods[index], hits)
    if (!isService || host.nowMs() >= deadlineMs)
      throw new ExperimentRunError(`it selects no running pod${index > 0 ? ` with the index ${index}` : ''}`, path)
  }
}
