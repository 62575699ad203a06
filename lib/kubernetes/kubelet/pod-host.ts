// PodHost: what the kubelet lends to the workers of its pods.

import type { CryptoProtocol } from '../../io/crypto/index.js'
import type { GrpcHealthProtocol } from '../../io/grpc-health/index.js'
import type { SocketsProtocol } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { ApiClient, ClientContext, Recorder } from '../client/index.js'
import type { Gates } from '../gates/index.js'
import type { Container, Pod } from '../kinds/index.js'
import type { ObjectReference } from '../object/index.js'
import type { NodeLoad } from './admission/predicates.js'
import { isEphemeral } from './container-view.js'
import type { BackOffPace } from './crash-back-off.js'
import type { Services } from './inputs/services.js'
import type { Runtimes } from './node/runtimes.js'
import type { NodeFacts } from './node/status.js'
import type { CsiDrivers } from './plugins/csi/csi-drivers.js'
import type { DevicePlugins } from './plugins/device-plugins/device-plugins.js'
import type { DraDrivers } from './plugins/dra/dra-drivers.js'
import type { PodFaults } from './pod-faults.js'
import type { PodAddresses } from './pods/addresses.js'
import type { ResizeRefusal } from './pods/resize.js'
import type { ProbeTally } from './probes/tally.js'
import type { ContainerRuntime } from './runtime.js'
import type { ObjectWatches } from './volumes/object-watches.js'
import type { VolumeRemains } from './volumes/remains.js'

export interface PodHost extends NodeHost {
  /** The one that runs this pod. Its sandbox may choose another until the first container has been created. */
  runtime: ContainerRuntime
}

/** What is the same for all pods of the node. */
export interface NodeHost {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly recorder: Recorder
  readonly runtimes: Runtimes
  readonly sockets: Ref<SocketsProtocol>
  readonly health: Ref<GrpcHealthProtocol>
  /** The port is opened at its first use. */
  readonly crypto: () => Ref<CryptoProtocol>
  readonly addresses: PodAddresses
  readonly objects: ObjectWatches
  readonly services: Services
  readonly facts: NodeFacts
  /** Absent: devices are simulated. */
  readonly draDrivers?: DraDrivers | undefined
  /** Absent: no driver can register. */
  readonly csiDrivers?: CsiDrivers | undefined
  readonly devicePlugins?: DevicePlugins | undefined
  /** How long containers wait that crash. */
  readonly crashPace: BackOffPace
  readonly gates: Gates
  /** How long a pod takes to start, and a container to stop, on top of what they really take. */
  readonly podDelayMs: number
  readonly faults: PodFaults
  /** What admitted pods take of the node; who is over is taken off. */
  readonly load: NodeLoad
  /** When this life of the kubelet began, on the cluster's clock. */
  readonly startedMs: number
  readonly remains: VolumeRemains
  readonly probed: ProbeTally
  /** Gives an admitted pod what its spec asks for now; or why not. */
  resize(pod: Pod): ResizeRefusal | undefined
  /** Has the pod looked at again by then, on the cluster's clock. */
  wakeAt(uid: string, atMs: number): void
  /** The worker is done: nothing of the pod is left here. */
  released(uid: string): void
}

export interface Subject {
  readonly pod: Pod
  readonly container?: Container
  readonly init?: boolean
}

/** What an event is about: a pod, or a container of it by its field path. */
export function subjectOf({ pod, container, init }: Subject): ObjectReference {
  const { namespace = '', name = '', uid = '', resourceVersion } = pod.metadata
  const reference: ObjectReference = { apiVersion: 'v1', kind: 'Pod', namespace, name, uid }
  if (resourceVersion !== undefined) reference.resourceVersion = resourceVersion
  if (container === undefined) return reference
  const list = init === true ? 'initContainers' : isEphemeral(pod, container.name) ? 'ephemeralContainers' : 'containers'
  reference.fieldPath = `spec.${list}{${container.name}}`
  return reference
}

/** `web_default(uid)`: how upstream's messages name a pod. */
export const podText = ({ metadata }: Pod): string => `${metadata.name}_${metadata.namespace}(${metadata.uid})`
