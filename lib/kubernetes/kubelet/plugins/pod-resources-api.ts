// Serves the podresources/v1 API at `pod-resources/kubelet.sock`. Programs on the host, such as metrics exporters, use
// it to find the devices of a node's containers. No container has exclusive CPUs or memory, as under upstream's default
// policies.

import type { FoldersProtocol } from '../../../io/driver-directories/index.js'
import { frameOf, type GrpcCall, type GrpcProtocol, grpcCodes } from '../../../io/grpc/index.js'
import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { ProtobufCodec } from '../../../runtime/protobuf/index.js'
import type { ClientContext } from '../../client/index.js'
import { containerClaimsOf, podClaimsOf, resolvePodClaim } from '../../devices/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { isTerminal } from '../status/phase.js'
import type { DevicePlugins } from './device-plugins/device-plugins.js'
import type { DraDrivers } from './dra/dra-drivers.js'
import { type MessageSchemas, messageField, repeatedMessageField, stringField } from './protobuf-field-shorthands.js'

interface ContainerDevices {
  readonly resourceName: string
  readonly deviceIds: readonly string[]
}

interface PodResourcesOptions {
  readonly ctx: ClientContext
  readonly server: Ref<GrpcProtocol>
  readonly folders: Ref<FoldersProtocol>
  readonly root: string
  readonly pods: () => readonly Pod[]
  readonly devices: Pick<DevicePlugins, 'allocationsOf' | 'allocatable'>
  readonly claims: Pick<DraDrivers, 'devicesOf'>
}

const messages: MessageSchemas = {
  Empty: [],
  Devices: [stringField(1, 'resourceName'), stringField(2, 'deviceIds', 1)],
  Cdi: [stringField(1, 'name')],
  ClaimResource: [
    repeatedMessageField(1, 'cdiDevices', 'Cdi'),
    stringField(2, 'driverName'),
    stringField(3, 'poolName'),
    stringField(4, 'deviceName')
  ],
  Dynamic: [
    stringField(2, 'claimName'),
    stringField(3, 'claimNamespace'),
    repeatedMessageField(4, 'claimResources', 'ClaimResource')
  ],
  Container: [
    stringField(1, 'name'),
    repeatedMessageField(2, 'devices', 'Devices'),
    repeatedMessageField(5, 'dynamicResources', 'Dynamic')
  ],
  Pod: [stringField(1, 'name'), stringField(2, 'namespace'), repeatedMessageField(3, 'containers', 'Container')],
  Pods: [repeatedMessageField(1, 'podResources', 'Pod')],
  Allocatable: [repeatedMessageField(1, 'devices', 'Devices')],
  Asked: [stringField(1, 'podName'), stringField(2, 'podNamespace')],
  Answer: [messageField(1, 'podResources', 'Pod')]
}

export const podResourcesCodec = new ProtobufCodec({ messages }, { isKey: () => false })

const service = '/v1.PodResourcesLister'
/** The path, request message and response message of each method. */
export const podResourcesMethods = {
  list: { path: `${service}/List`, request: 'Empty', answer: 'Pods' },
  allocatable: { path: `${service}/GetAllocatableResources`, request: 'Empty', answer: 'Allocatable' },
  get: { path: `${service}/Get`, request: 'Asked', answer: 'Answer' }
} as const

const portTimeoutMs = 10_000
const messageBytesMax = 1 << 20

export class PodResourcesServer {
  readonly #options: PodResourcesOptions

  constructor(options: PodResourcesOptions) {
    this.#options = options
  }

  /** Starts listening. Returns an error message if that fails. */
  *start(): Flow<string | undefined> {
    const { server, folders, root } = this.#options
    const directory = `${root}/pod-resources`
    const address = `${directory}/kubelet.sock`
    yield* ask(folders, portTimeoutMs, 'make', { path: directory })
    // The socket may be left over from the previous run.
    yield* ask(folders, portTimeoutMs, 'remove', { path: address })
    const methods = Object.fromEntries(
      Object.values(podResourcesMethods).map(({ path }) => [path, { requestStream: false }])
    )
    const listened = yield* ask(server, portTimeoutMs, 'listen', { address, port: 0, methods, messageBytesMax })
    return listened.ok ? undefined : listened.error.detail
  }

  /** Returns false if the call is not for this service. */
  handleCall(call: GrpcCall): boolean {
    const { id, method, message } = call
    const { ctx, server, pods, devices } = this.#options
    const matched = Object.values(podResourcesMethods).find(({ path }) => path === method)
    if (matched === undefined) return false
    const respond = (body: object): void => {
      ctx.tell(server, 'respond', { id, frame: frameOf(podResourcesCodec.encode(matched.answer, body)) })
    }
    if (matched === podResourcesMethods.list)
      respond({
        podResources: pods()
          .filter(pod => !isTerminal(pod))
          .map(pod => this.#resourcesOf(pod))
      })
    else if (matched === podResourcesMethods.allocatable) respond({ devices: devices.allocatable() })
    else {
      const request = podResourcesCodec.decode<{ readonly podName: string; readonly podNamespace: string }>(
        'Asked',
        message ?? new Uint8Array()
      )
      const pod = pods().find(
        ({ metadata }) => metadata.name === request.podName && metadata.namespace === request.podNamespace
      )
      const missing = `pod ${request.podName} in namespace ${request.podNamespace} not found`
      if (pod === undefined) ctx.tell(server, 'finish', { id, code: grpcCodes.unknown, text: missing })
      else respond({ podResources: this.#resourcesOf(pod) })
    }
    return true
  }

  #resourcesOf(pod: Pod): object {
    const { metadata, spec } = pod
    const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
    const containers = [...sidecars, ...spec.containers].map(container => ({
      name: container.name,
      devices: this.#devicesOf(pod, container),
      dynamicResources: this.#claimsOf(pod, container)
    }))
    return { name: metadata.name ?? '', namespace: metadata.namespace ?? '', containers }
  }

  #devicesOf(pod: Pod, { name }: Container): readonly ContainerDevices[] {
    return this.#options.devices
      .allocationsOf(pod, name)
      .map(({ resource, devices }) => ({ resourceName: resource, deviceIds: devices }))
  }

  #claimsOf(pod: Pod, container: Container): readonly object[] {
    return containerClaimsOf(pod, container).flatMap(({ name, request }) => {
      const podClaim = podClaimsOf(pod).find(candidate => candidate.name === name)
      const claimRef = podClaim && resolvePodClaim(pod, podClaim)
      if (claimRef === undefined || 'error' in claimRef || claimRef.name === undefined) return []
      const claimNamespace = pod.metadata.namespace ?? ''
      const found = this.#options.claims
        .devicesOf(claimNamespace, claimRef.name, request)
        .map(({ driver, device }) => ({
          cdiDevices: device.cdiDeviceIds.map(id => ({ name: id })),
          driverName: driver,
          poolName: device.poolName,
          deviceName: device.deviceName
        }))
      return found.length === 0 ? [] : [{ claimName: claimRef.name, claimNamespace, claimResources: found }]
    })
  }
}
