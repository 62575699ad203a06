// The TypeScript types of a pod's status, which the kubelet, the scheduler and the node lifecycle controller write.

import type { Condition } from '../../object/index.js'
import type { ResourceList, ResourceRequirements } from './pod-spec-interfaces.js'

export interface PodStatus {
  allocatedResources?: ResourceList
  conditions?: Condition[]
  containerStatuses?: ContainerStatus[]
  ephemeralContainerStatuses?: ContainerStatus[]
  extendedResourceClaimStatus?: {
    requestMappings?: { containerName?: string; requestName?: string; resourceName?: string }[]
    resourceClaimName?: string
  }
  hostIP?: string
  hostIPs?: { ip: string }[]
  initContainerStatuses?: ContainerStatus[]
  message?: string
  nominatedNodeName?: string
  observedGeneration?: number
  phase?: string // Pending, Running, Succeeded, Failed, Unknown
  podIP?: string
  podIPs?: { ip: string }[]
  qosClass?: string // Guaranteed, Burstable, BestEffort
  reason?: string
  resize?: string
  resourceClaimStatuses?: { name: string; resourceClaimName?: string }[]
  resources?: ResourceRequirements
  startTime?: string
}

export interface ContainerStatus {
  allocatedResources?: ResourceList
  allocatedResourcesStatus?: { name: string; resources?: { health?: string; message?: string; resourceID: string }[] }[]
  containerID?: string
  image: string
  imageID: string
  lastState?: ContainerState
  name: string
  ready: boolean
  resources?: ResourceRequirements
  restartCount: number
  started?: boolean
  stopSignal?: string
  state?: ContainerState
  user?: { linux?: { uid?: number; gid?: number; supplementalGroups?: number[] } }
}

export interface ContainerState {
  running?: { startedAt?: string }
  terminated?: {
    containerID?: string
    exitCode: number
    finishedAt?: string
    message?: string
    reason?: string
    signal?: number
    startedAt?: string
  }
  waiting?: { message?: string; reason?: string }
}
