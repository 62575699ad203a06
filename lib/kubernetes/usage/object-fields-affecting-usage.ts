// Partial types of API objects, with only the fields that determine resource usage. The kind definitions have the
// complete types.

import type { ApiObject } from '../object/index.js'

export type ResourceAmounts = Readonly<Record<string, string>>

export interface Resources {
  readonly limits?: ResourceAmounts
  readonly requests?: ResourceAmounts
}

interface ContainerLike {
  readonly name: string
  readonly resources?: Resources
  readonly restartPolicy?: string
}

interface AffinityTerm {
  readonly namespaces?: readonly string[]
  readonly namespaceSelector?: unknown
}

interface Affinity {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly AffinityTerm[]
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly { readonly podAffinityTerm: AffinityTerm }[]
}

export interface PodSpecLike {
  readonly activeDeadlineSeconds?: number
  readonly affinity?: { readonly podAffinity?: Affinity; readonly podAntiAffinity?: Affinity }
  readonly containers: readonly ContainerLike[]
  readonly initContainers?: readonly ContainerLike[]
  readonly overhead?: ResourceAmounts
  readonly priorityClassName?: string
  readonly resources?: Resources
}

export interface PodLike extends ApiObject {
  readonly spec: PodSpecLike
  readonly status?: { readonly phase?: string; readonly qosClass?: string }
}

export interface ServiceLike extends ApiObject {
  readonly spec: {
    readonly allocateLoadBalancerNodePorts?: boolean
    readonly ports?: readonly { readonly nodePort?: number }[]
    readonly type?: string
  }
}

/** A ResourceClaim. */
export interface DeviceClaimLike extends ApiObject {
  readonly spec: { readonly devices?: { readonly requests?: readonly DeviceRequestLike[] } }
}

interface DeviceRequestLike {
  readonly exactly?: DevicesLike
  readonly firstAvailable?: readonly DevicesLike[]
}

interface DevicesLike {
  readonly deviceClassName?: string
  readonly allocationMode?: string
  readonly count?: number
}

export interface ClaimLike extends ApiObject {
  readonly spec: {
    readonly resources?: Resources
    readonly storageClassName?: string
    readonly volumeAttributesClassName?: string
  }
  readonly status?: {
    readonly allocatedResources?: ResourceAmounts
    readonly currentVolumeAttributesClassName?: string
    readonly modifyVolumeStatus?: { readonly targetVolumeAttributesClassName?: string }
  }
}

export interface QuotaLike {
  readonly spec: {
    readonly scopes?: readonly string[]
    readonly scopeSelector?: { readonly matchExpressions?: readonly ScopeRequirement[] }
  }
}

export interface ScopeRequirement {
  readonly operator: string
  readonly scopeName: string
  readonly values?: readonly string[]
}
