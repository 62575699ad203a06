// Defines the dependencies that the kubelet provides to its pod workers.

import type { CryptoProtocol } from '../../io/crypto/index.js'
import type { GrpcHealthProtocol } from '../../io/grpc-health/index.js'
import type { SocketsProtocol } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { ApiClient, ClientContext, EventRecorder, Holds, Informer } from '../client/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { Container, Node, Pod } from '../kinds/index.js'
import type { ObjectReference } from '../object/index.js'
import type { NodeLoad } from './admission/predicates.js'
import type { ContainerRuntime } from './container-runtime-interface.js'
import { isEphemeral } from './container-state-snapshot.js'
import type { PullQueue } from './containers/pull-queue.js'
import type { BackOffConfig } from './crash-back-off.js'
import type { ObjectWatches } from './inputs/configmap-secret-watches.js'
import type { PodObjectCache } from './inputs/pod-object-cache.js'
import type { ServiceCache } from './inputs/service-cache.js'
import type { KubeletNodeConfig } from './node/build-node-status-and-lease.js'
import type { RuntimeHealth } from './node/runtime-health.js'
import type { NodeRuntimes } from './node/runtime-selection.js'
import type { CsiDrivers } from './plugins/csi/csi-drivers.js'
import type { DevicePlugins } from './plugins/device-plugins/device-plugins.js'
import type { DraDrivers } from './plugins/dra/dra-drivers.js'
import type { PodFaults } from './pod-faults.js'
import type { PodAddressAllocator } from './pods/pod-address-allocator.js'
import type { Relist } from './pods/relist.js'
import type { ResizeRejection } from './pods/resize.js'
import type { ProbeMetrics } from './probes/probe-metrics.js'
import type { StatusQueue } from './status/status-queue.js'
import type { KubeletTiming } from './timing.js'

export interface PodHost extends NodeHost {
  /**
   * The runtime that runs this pod. The pod's sandbox may switch to another runtime until the first container has been
   * created.
   */
  runtime: ContainerRuntime
}

/** The dependencies that all pods of the node share. */
export interface NodeHost {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly recorder: EventRecorder
  readonly holds: Holds
  readonly statuses: StatusQueue
  readonly runtimes: NodeRuntimes
  readonly runtimeHealth: Pick<RuntimeHealth, 'outageOf'>
  readonly sockets: Ref<SocketsProtocol>
  readonly health: Ref<GrpcHealthProtocol>
  /** Returns the crypto port, which is opened on first use. */
  readonly crypto: () => Ref<CryptoProtocol>
  readonly addresses: PodAddressAllocator
  readonly objects: ObjectWatches
  readonly podObjects: PodObjectCache
  readonly services: ServiceCache
  /** The kubelet's watch of its own Node. */
  readonly nodeCache: Informer<Node>
  readonly facts: KubeletNodeConfig
  /** This is absent if devices are simulated. */
  readonly draDrivers?: DraDrivers | undefined
  /** This is absent if CSI drivers cannot register on this node. */
  readonly csiDrivers?: CsiDrivers | undefined
  readonly devicePlugins?: DevicePlugins | undefined
  /** The restart backoff for containers that crash. */
  readonly crashBackOff: BackOffConfig
  readonly timing: KubeletTiming
  readonly relist: Relist
  readonly pulls: PullQueue
  readonly gates: Gates
  /** Whether the machine has restarted, and not only its kubelet. */
  readonly isRebooted: boolean
  /** Whether the pods that the kubelet finds at its start keep their admission and their probes' results. */
  readonly inheritsPods: boolean
  /** An artificial delay that is added to each pod start and each container stop. */
  readonly podDelayMs: number
  readonly faults: PodFaults
  /** The node resources that the admitted pods use. Terminated pods are subtracted. */
  readonly load: NodeLoad
  /** When this incarnation of the kubelet started, on the cluster clock. */
  readonly startedMs: number
  readonly probeCounts: ProbeMetrics
  /**
   * Allocates the resources that an admitted pod's spec currently requests. Returns the reason if that is not possible.
   */
  resize(pod: Pod): ResizeRejection | undefined
  /** Schedules another sync of the pod no later than `atMs`, on the cluster clock. */
  wakeAt(uid: string, atMs: number): void
  /** Reports that the pod's worker has finished and has cleaned up everything on this node. */
  released(uid: string): void
}

export interface EventSubject {
  readonly pod: Pod
  readonly container?: Container
  readonly init?: boolean
}

/** Returns the object reference for an event about a pod. For a container, the reference includes its field path. */
export function eventReferenceOf({ pod, container, init }: EventSubject): ObjectReference {
  const { namespace = '', name = '', uid = '', resourceVersion } = pod.metadata
  const reference: ObjectReference = { apiVersion: 'v1', kind: 'Pod', namespace, name, uid }
  if (resourceVersion !== undefined) reference.resourceVersion = resourceVersion
  if (container === undefined) return reference
  const list =
    init === true ? 'initContainers' : isEphemeral(pod, container.name) ? 'ephemeralContainers' : 'containers'
  reference.fieldPath = `spec.${list}{${container.name}}`
  return reference
}

/** Formats a pod as upstream's messages do, such as `web_default(uid)`. */
export const formatPod = ({ metadata }: Pod): string => `${metadata.name}_${metadata.namespace}(${metadata.uid})`
