// Slice writer: carries out what is planned for the slices of a service.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, isNamespaceTerminating, resources } from '../../client/index.js'
import type { EndpointSlice } from '../../kinds/index.js'
import { type OwnerReference, semanticEqual } from '../../object/index.js'
import { type AddressType, type SlicePlan, serviceNameLabel } from './endpoint-plan.js'

/** What all slices of one service have in common. */
export interface SliceTraits {
  readonly namespace: string
  readonly service: string
  readonly labels: Readonly<Record<string, string>>
  /** Left as they are if undefined. */
  readonly annotations?: Readonly<Record<string, string>>
  readonly owner: OwnerReference
}

/** The key of its service. */
export const serviceKeyOf = ({ metadata }: EndpointSlice): string => `${metadata.namespace}/${metadata.labels?.[serviceNameLabel] ?? ''}`

export const bySliceService = (slice: EndpointSlice): string[] => [serviceKeyOf(slice)]

/** `existing`: what was planned over; what stays gets the traits too. Answers with what failed, in upstream's words. */
export function* writeSlices(
  client: ApiClient,
  plan: SlicePlan,
  existing: readonly EndpointSlice[],
  addressType: AddressType,
  traits: SliceTraits
): Flow<string[]> {
  const { namespace, service, labels, annotations, owner } = traits
  const updates = new Map(plan.update.map(slice => [slice.metadata.name, slice]))
  for (const slice of existing) {
    const { name, labels: old, annotations: oldAnnotations } = slice.metadata
    const isRight = semanticEqual(old, labels) && (annotations === undefined || semanticEqual(oldAnnotations, annotations))
    if (!isRight && !plan.remove.includes(slice) && !updates.has(name)) updates.set(name, slice)
  }
  const common = { labels: { ...labels }, ...(annotations === undefined ? {} : { annotations: { ...annotations } }) }
  const faults: string[] = []
  for (const { ports, endpoints } of plan.create) {
    const metadata = { ...common, generateName: `${service}-`, namespace, ownerReferences: [owner] }
    const result = yield* client.create(resources.endpointSlices, { metadata, addressType, endpoints: [...endpoints], ports: [...ports] })
    if (result.ok || isNamespaceTerminating(result.error)) continue
    faults.push(`failed to create EndpointSlice for Service ${namespace}/${service}: ${result.error.message}`)
  }
  for (const [name, slice] of updates) {
    const result = yield* client.update(resources.endpointSlices, { ...slice, metadata: { ...slice.metadata, ...common } })
    if (!result.ok) faults.push(`failed to update ${name} EndpointSlice for Service ${namespace}/${service}: ${result.error.message}`)
  }
  return [...faults, ...(yield* removeSlices(client, plan.remove))]
}

export function* removeSlices(client: ApiClient, slices: readonly EndpointSlice[]): Flow<string[]> {
  const faults: string[] = []
  for (const slice of slices) {
    const result = yield* client.delete(resources.endpointSlices, slice.metadata)
    if (result.ok || result.error.reason === 'NotFound') continue
    faults.push(`failed to delete ${slice.metadata.name} EndpointSlice for Service ${serviceKeyOf(slice)}: ${result.error.message}`)
  }
  return faults
}
