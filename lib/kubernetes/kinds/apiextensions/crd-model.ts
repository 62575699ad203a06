// The TypeScript types of a CustomResourceDefinition, and common queries on it.

import { type ApiObject, type Condition, findCondition, isConditionTrue } from '../../object/index.js'
import { pemBlocks } from '../certificates/pkcs10.js'
import type { ConversionWebhook } from '../kind.js'
import type { JsonSchema } from './json-schema.js'

export interface CustomResourceDefinition extends ApiObject {
  spec: CrdSpec
  status?: CrdStatus
}

export interface CrdSpec {
  group?: string
  names?: CrdNames
  scope?: string // Cluster, Namespaced
  versions?: CrdVersion[]
  conversion?: CrdConversion
  preserveUnknownFields?: boolean
}

export interface CrdNames {
  plural?: string
  singular?: string
  shortNames?: string[]
  kind?: string
  listKind?: string
  categories?: string[]
}

export interface CrdVersion {
  name: string
  served?: boolean
  storage?: boolean
  deprecated?: boolean
  deprecationWarning?: string
  schema?: { openAPIV3Schema?: JsonSchema }
  subresources?: { status?: object; scale?: CrdScale }
  additionalPrinterColumns?: CrdColumn[]
  selectableFields?: { jsonPath?: string }[]
}

export interface CrdScale {
  specReplicasPath?: string
  statusReplicasPath?: string
  labelSelectorPath?: string
}

export interface CrdColumn {
  name?: string
  type?: string
  format?: string
  description?: string
  priority?: number
  jsonPath?: string
}

export interface CrdConversion {
  strategy?: string // None, Webhook
  webhook?: ConversionWebhook
}

export interface CrdStatus {
  acceptedNames?: CrdNames
  conditions?: Condition[]
  storedVersions?: string[]
}

/** This finalizer stays on a CRD until all its custom resources have been deleted. */
export const cleanupFinalizer = 'customresourcecleanup.apiextensions.k8s.io'

export const isEstablished = ({ status }: CustomResourceDefinition): boolean =>
  isConditionTrue(status?.conditions, 'Established')

/** Returns whether the CRD's custom resources are served (upstream's `crdHandler.ServeHTTP`). */
export const isServed = ({ status }: CustomResourceDefinition): boolean =>
  isConditionTrue(status?.conditions, 'NamesAccepted') || isConditionTrue(status?.conditions, 'Established')

/**
 * Returns the served versions. If there are none and the CRD is being deleted, it returns the storage version, so that
 * the custom resources can be deleted.
 */
export function servedVersions({ spec: { versions = [] }, metadata }: CustomResourceDefinition): readonly CrdVersion[] {
  const served = versions.filter(version => version.served === true)
  return served.length > 0 || metadata.deletionTimestamp === undefined
    ? served
    : versions.filter(version => version.storage === true)
}

/** Sets a condition with the time at which its status changed. */
export function withCondition(status: CrdStatus, condition: Condition, now: string): CrdStatus {
  const old = findCondition(status.conditions, condition.type)
  const lastTransitionTime = old?.status === condition.status ? (old.lastTransitionTime ?? now) : now
  const { conditions = [] } = status
  const updated = { ...condition, lastTransitionTime }
  return {
    ...status,
    conditions:
      old === undefined ? [...conditions, updated] : conditions.map(existing => (existing === old ? updated : existing))
  }
}

/** Whether the conversion webhook has a CA bundle without a certificate, such as a placeholder. */
export function hasInvalidCaBundle({ conversion }: CrdSpec): boolean {
  const bundle = conversion?.webhook?.clientConfig?.caBundle ?? ''
  return bundle !== '' && !pemBlocks(bundle).some(({ type }) => type === 'CERTIFICATE')
}
