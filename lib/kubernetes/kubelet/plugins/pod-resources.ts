// Serves the podresources/v1 API at `pod-resources/kubelet.sock`. Programs on the host, such as metrics exporters, use
// it to find the devices of a node's containers. No container has exclusive CPUs or memory, as under upstream's default
// policies.

import type { FoldersProtocol } from '../../../io/folders/index.js'
import { frameOf, type GrpcCall, type GrpcProtocol, grpcCodes } from '../../../io/grpc/index.js'
import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { Codec } from '../../../runtime/protobuf/index.js'
import type { ClientContext } from '../../client/index.js'
import { claimOf, containerClaimsOf, podClaimsOf } from '../../devices/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { isTerminal } from '../status/pod-status.js'
import type { DevicePlugins } from './device-plugins/device-plugins.js'
import type { DraDrivers } from './dra/dra-drivers.js'
import { type Messages, part, parts, text } from './wire-fields.js'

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
  readonly devices: Pick<DevicePlugins, 'of' | 'allocatable'>
  readonly claims: Pick<DraDrivers, 'devicesOf'>
}

const messages: Messages = {
  Empty: [],
  Devices: [text(1, 'resourceName'), text(2, 'deviceIds', 1)],
  Cdi: [text(1, 'name')],
  ClaimResource: [parts(1, 'cdiDevices', 'Cdi'), text(2, 'driverName'), text(3, 'poolName'), text(4, 'deviceName')],
  Dynamic: [text(2, 'claimName'), text(3, 'claimNamespace'), parts(4, 'claimResources', 'ClaimResource')],
  Container: [text(1, 'name'), parts(2, 'devices', 'Devices'), parts(5, 'dynamicResources', 'Dynamic')],
  Pod: [text(1, 'name'), text(2, 'namespace'), parts(3, 'containers', 'Container')],
  Pods: [parts(1, 'podResources', 'Pod')],
  Allocatable: [parts(1, 'devices', 'Devices')],
  Asked: [text(1, 'podName'), text(2, 'podNamespace')],
  Answer: [part(1, 'podResources', 'Pod')]
}

export const podResourcesCodec = new Codec({ messages }, { isKey: () => false })

const service = '/v1.PodResourcesLister'
/** The path, request message and response message of each method. */
export const podResourcesMethods = {
  list: { path: `${service}/List`, request: 'Empty', answer: 'Pods' },
  allocatable: { path: `${service}/GetAllocatableResources`, request: 'Empty', answer: 'Allocatable' },
  get: { path: `${service}/Get`, request: 'Asked', answer: 'Answer' }
} as const

const portTimeoutMs = 10_000
const messageBytesMax = 1 << 20

export class PodResources {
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
    yield* ask(folders, portTimeoutMs, 'remove', { path: address }) // The socket may be left over from the previous run.
    const methods = Object.fromEntries(Object.values(podResourcesMethods).map(({ path }) => [path, { requestStream: false }]))
    const listened = yield* ask(server, portTimeoutMs, 'listen', { address, port: 0, methods, messageBytesMax })
    return listened.ok ? undefined : listened.error.detail
  }

  /** Returns false if the call is not for this service. */
  called(call: GrpcCall): boolean {
    const { id, method, message } = call
    const { ctx, server, pods, devices } = this.#options
    const known = Object.values(podResourcesMethods).find(({ path }) => path === method)
    if (known === undefined) return false
    const answer = (body: object): void => {
      ctx.tell(server, 'respond', { id, frame: frameOf(podResourcesCodec.encode(known.answer, body)) })
    }
    if (known === podResourcesMethods.list)
      answer({
        podResources: pods()
          .filter(pod => !isTerminal(pod))
          .map(pod => this.#resourcesOf(pod))
      })
    else if (known === podResourcesMethods.allocatable) answer({ devices: devices.allocatable() })
    else {
      const asked = podResourcesCodec.decode<{ readonly podName: string; readonly podNamespace: string }>(
        'Asked',
        message ?? new Uint8Array()
      )
      const pod = pods().find(({ metadata }) => metadata.name === asked.podName && metadata.namespace === asked.podNamespace)
      const missing = `pod ${asked.podName} in namespace ${asked.podNamespace} not found`
      if (pod === undefined) ctx.tell(server, 'finish', { id, code: grpcCodes.unknown, text: missing })
      else answer({ podResources: this.#resourcesOf(pod) })
    }
    return true
  }

  #resourcesOf(pod: Pod): object {
    const { metadata, spec } = pod
    const lasting = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
    const containers = [...lasting, ...spec.containers].map(container => ({
      name: container.name,
      devices: this.#devicesOf(pod, container),
      dynamicResources: this.#claimsOf(pod, container)
    }))
    return { name: metadata.name ?? '', namespace: metadata.namespace ?? '', containers }
  }

  #devicesOf(pod: Pod, { name }: Container): readonly ContainerDevices[] {
    return this.#options.devices.of(pod, name).map(({ resource, devices }) => ({ resourceName: resource, deviceIds: devices }))
  }

  #claimsOf(pod: Pod, container: Container): readonly object[] {
    return containerClaimsOf(pod, container).flatMap(({ name, request }) => {
      const wanted = podClaimsOf(pod).find(one => one.name === name)
      const named = wanted && claimOf(pod, wanted)
      if (named === undefined || 'fault' in named || named.name === undefined) return []
      const claimNamespace = pod.metadata.namespace ?? ''
      const found = this.#options.claims.devicesOf(claimNamespace, named.name, request).map(({ driver, device }) => ({
        cdiDevices: device.cdiDeviceIds.map(id => ({ name: id })),
        driverName: driver,
        poolName: device.poolName,
        deviceName: device.deviceName
      }))
      return found.length === 0 ? [] : [{ claimName: named.name, claimNamespace, claimResources: found }]
    })
  }
}
