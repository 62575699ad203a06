// Creates, updates and deletes the EndpointSlices of a Service according to a plan.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, isNamespaceTerminating, resources } from '../../client/index.js'
import type { EndpointSlice } from '../../kinds/index.js'
import { type OwnerReference, sameMap } from '../../object/index.js'
import { type AddressType, type EndpointGroup, type SlicePlan, serviceNameLabel } from './endpoint-plan.js'
import { withTriggerTime } from './trigger-times.js'

/** The metadata that all slices of one Service share. */
export interface SliceMetadata {
  readonly namespace: string
  readonly service: string
  readonly labels: Readonly<Record<string, string>>
  /** If this is undefined, each slice keeps its existing annotations. */
  readonly annotations?: Readonly<Record<string, string>>
  readonly owner: OwnerReference
  /** The trigger time is recorded on every slice that is written, but a new value does not cause a write by itself. */
  readonly triggerTime?: string | undefined
}

/** Returns the `namespace/name` key of the slice's Service. */
export const serviceKeyOf = ({ metadata }: EndpointSlice): string =>
  `${metadata.namespace}/${metadata.labels?.[serviceNameLabel] ?? ''}`

export const indexSliceByService = (slice: EndpointSlice): string[] => [serviceKeyOf(slice)]

/**
 * Applies the plan, and returns upstream's error message for each failed write. `existing` holds the slices that the
 * plan was computed from. Those that the plan leaves unchanged are still updated if their metadata is out of date.
 */
export function* writeSlices(
  client: ApiClient,
  plan: SlicePlan,
  existing: readonly EndpointSlice[],
  addressType: AddressType,
  sliceMetadata: SliceMetadata
): Flow<string[]> {
  const { namespace, service, labels, annotations, owner, triggerTime } = sliceMetadata
  const updates = new Map(plan.update.map(slice => [slice.metadata.name, slice]))
  for (const slice of existing) {
    const { name, labels: oldLabels, annotations: oldAnnotations } = slice.metadata
    const isUpToDate = sameMap(oldLabels, labels) && (annotations === undefined || sameMap(oldAnnotations, annotations))
    if (!isUpToDate && !plan.remove.includes(slice) && !updates.has(name)) updates.set(name, slice)
  }
  const sharedMetadata = (currentAnnotations?: Readonly<Record<string, string>>) => ({
    labels: { ...labels },
    annotations: withTriggerTime(annotations ?? currentAnnotations, triggerTime)
  })
  const errors: string[] = []
  for (const { ports, endpoints } of plan.create) {
    const metadata = { ...sharedMetadata(), generateName: `${service}-`, namespace, ownerReferences: [owner] }
    const result = yield* client.create(resources.endpointSlices, {
      metadata,
      addressType,
      ...omitEmptyLists({ endpoints, ports })
    })
    if (result.ok || isNamespaceTerminating(result.error)) continue
    errors.push(`failed to create EndpointSlice for Service ${namespace}/${service}: ${result.error.message}`)
  }
  for (const [name, { endpoints = [], ports = [], ...slice }] of updates) {
    const metadata = { ...slice.metadata, ...sharedMetadata(slice.metadata.annotations) }
    const updated = { ...slice, ...omitEmptyLists({ endpoints, ports }), metadata }
    const result = yield* client.update(resources.endpointSlices, updated, { responseFields: [] })
    if (!result.ok)
      errors.push(`failed to update ${name} EndpointSlice for Service ${namespace}/${service}: ${result.error.message}`)
  }
  return [...errors, ...(yield* removeSlices(client, plan.remove))]
}

/** Omits empty lists to match upstream, whose controller writes protobuf and so cannot send an empty list. */
const omitEmptyLists = ({ endpoints, ports }: EndpointGroup) =>
  ({
    ...(endpoints.length === 0 ? {} : { endpoints: [...endpoints] }),
    ...(ports.length === 0 ? {} : { ports: [...ports] })
  }) as Pick<EndpointSlice, 'endpoints' | 'ports'>

export function* removeSlices(client: ApiClient, slices: readonly EndpointSlice[]): Flow<string[]> {
  const errors: string[] = []
  for (const slice of slices) {
    const result = yield* client.delete(resources.endpointSlices, slice.metadata)
    if (result.ok || result.error.reason === 'NotFound') continue
    errors.push(
      `failed to delete ${slice.metadata.name} EndpointSlice for Service ${serviceKeyOf(slice)}: ${result.error.message}`
    )
  }
  return errors
}
