// The TypeScript types of a CustomResourceDefinition, and common queries on it.

import { type ApiObject, type Condition, findCondition, isConditionTrue } from '../../object/index.js'
import { pemBlocks } from '../certificates/request.js'
import type { ConversionWebhook } from '../kind.js'
import type { JsonSchema } from './json-schema.js'

export interface CustomResourceDefinition extends ApiObject {
  spec: DefinitionSpec
  status?: DefinitionStatus
}

export interface DefinitionSpec {
  group?: string
  names?: DefinitionNames
  scope?: string // Cluster, Namespaced
  versions?: DefinitionVersion[]
  conversion?: DefinitionConversion
  preserveUnknownFields?: boolean
}

export interface DefinitionNames {
  plural?: string
  singular?: string
  shortNames?: string[]
  kind?: string
  listKind?: string
  categories?: string[]
}

export interface DefinitionVersion {
  name: string
  served?: boolean
  storage?: boolean
  deprecated?: boolean
  deprecationWarning?: string
  schema?: { openAPIV3Schema?: JsonSchema }
  subresources?: { status?: object; scale?: DefinitionScale }
  additionalPrinterColumns?: DefinitionColumn[]
  selectableFields?: { jsonPath?: string }[]
}

export interface DefinitionScale {
  specReplicasPath?: string
  statusReplicasPath?: string
  labelSelectorPath?: string
}

export interface DefinitionColumn {
  name?: string
  type?: string
  format?: string
  description?: string
  priority?: number
  jsonPath?: string
}

export interface DefinitionConversion {
  strategy?: string // None, Webhook
  webhook?: ConversionWebhook
}

export interface DefinitionStatus {
  acceptedNames?: DefinitionNames
  conditions?: Condition[]
  storedVersions?: string[]
}

/** This finalizer stays on a CRD until all its custom resources have been deleted. */
export const cleanupFinalizer = 'customresourcecleanup.apiextensions.k8s.io'

export const isEstablished = ({ status }: CustomResourceDefinition): boolean => isConditionTrue(status?.conditions, 'Established')

/** Returns whether the CRD's custom resources are served (upstream's `crdHandler.ServeHTTP`). */
export const isServed = ({ status }: CustomResourceDefinition): boolean =>
  isConditionTrue(status?.conditions, 'NamesAccepted') || isConditionTrue(status?.conditions, 'Established')

/**
 * Returns the served versions. If there are none and the CRD is being deleted, it returns the storage version, so that
 * the custom resources can be deleted.
 */
export function servedVersions({ spec: { versions = [] }, metadata }: CustomResourceDefinition): readonly DefinitionVersion[] {
  const served = versions.filter(version => version.served === true)
  return served.length > 0 || metadata.deletionTimestamp === undefined ? served : versions.filter(version => version.storage === true)
}

/** Sets a condition with the time at which its status changed. */
export function withCondition(status: DefinitionStatus, condition: Condition, now: string): DefinitionStatus {
  const old = findCondition(status.conditions, condition.type)
  const lastTransitionTime = old?.status === condition.status ? (old.lastTransitionTime ?? now) : now
  const { conditions = [] } = status
  const told = { ...condition, lastTransitionTime }
  return { ...status, conditions: old === undefined ? [...conditions, told] : conditions.map(one => (one === old ? told : one)) }
}

/** Whether the conversion webhook has a CA bundle without a certificate, such as a placeholder. */
export function hasInvalidBundle({ conversion }: DefinitionSpec): boolean {
  const bundle = conversion?.webhook?.clientConfig?.caBundle ?? ''
  return bundle !== '' && !pemBlocks(bundle).some(({ type }) => type === 'CERTIFICATE')
}
