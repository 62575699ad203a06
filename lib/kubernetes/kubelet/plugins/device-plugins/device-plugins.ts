// Manages device plugins, which are programs on the host that add devices to a node (upstream's cm/devicemanager). They
// register at `device-plugins/kubelet.sock` or in `plugins_registry`, and then stream their device lists.
//
// A device belongs to one pod at a time. Allocations are stored in a file, so this also holds across kubelet restarts.

import type { FoldersProtocol } from '../../../../io/driver-directories/index.js'
import { frameOf, type GrpcCall, type GrpcProtocol, grpcCodes } from '../../../../io/grpc/index.js'
import type { LocalGrpcProtocol } from '../../../../io/local-grpc/index.js'
import type { TextFilesProtocol } from '../../../../io/text-files/index.js'
import {
  ask,
  type Flow,
  type FlowHandle,
  open,
  type Ref,
  sleep,
  sleepInRealTime
} from '../../../../runtime/actor/index.js'
import { setOwn } from '../../../../runtime/std/index.js'
import type { ClientContext } from '../../../client/index.js'
import { isProvidedByClaim } from '../../../devices/index.js'
import type { Container, Pod } from '../../../kinds/index.js'
import { parseManifests } from '../../static-pods/manifests.js'
import { cdiEnvironment } from '../env-variables-from-cdi-specs.js'
import { PluginClient } from '../plugin-client.js'
import type { KubeletPlugin, PluginHandler } from '../registry.js'
import {
  type ContainerAllocateResponse,
  type DeviceList,
  deviceCodec,
  deviceMethods,
  type PluginOptions,
  type RegisterRequest,
  registerPath
} from './messages.js'
import { type DeviceAllocation, DevicePool } from './pool.js'

export interface DevicePluginsOptions {
  readonly ctx: ClientContext
  readonly local: Ref<LocalGrpcProtocol>
  readonly server: Ref<GrpcProtocol>
  readonly folders: Ref<FoldersProtocol>
  readonly files: Ref<TextFilesProtocol>
  readonly root: string
  /** Called when the node's status needs to be updated. */
  readonly onStatusChange: () => void
  /** Called when device health may have changed, which affects the status of pods. */
  readonly onHealthChange: () => void
}

interface PluginConnection {
  readonly socket: string
  readonly options: PluginOptions | undefined
  readonly run: FlowHandle
}

const version = 'v1beta1'
const callTimeoutMs = 30_000 // This matches upstream's timeout for PreStartContainer.
const portTimeoutMs = 10_000
const lockPollMs = 10
const messageBytesMax = 1 << 20
const reconnectGraceMs = 300_000 // As in upstream, the devices of a disconnected plugin are removed after this time.
const resourceName = /^(?!.*kubernetes\.io\/)(?!requests\.)[a-z0-9.-]+\/[A-Za-z0-9][A-Za-z0-9._-]*$/

export class DevicePlugins implements PluginHandler {
  readonly type = 'DevicePlugin'
  readonly #options: DevicePluginsOptions
  readonly #rpc: PluginClient
  readonly #plugins = new Map<string, PluginConnection>() // Keyed by resource name.
  /** For each resource, the flow that removes its devices `reconnectGraceMs` after its plugin last disconnected. */
  readonly #expiryFlows = new Map<string, FlowHandle>()
  #pool = new DevicePool()
  #isBusy = false

  constructor(options: DevicePluginsOptions) {
    this.#options = options
    this.#rpc = new PluginClient(options.local, deviceCodec)
  }

  get counts(): DevicePool['counts'] {
    return this.#pool.counts
  }

  // Plugins ------------------------------------------------------------------------------------------------

  /**
   * Loads the allocations of the previous kubelet incarnation and starts listening. Plugins register again when they
   * see the new socket.
   */
  *start(): Flow<void> {
    const { folders, local, server, root, ctx } = this.#options
    const text = yield* ask(folders, portTimeoutMs, 'read', { path: this.#file })
    if (text.ok && text.value !== null) this.#pool = new DevicePool(JSON.parse(text.value))
    const directory = `${root}/device-plugins`
    const old = yield* ask(local, portTimeoutMs, 'sockets', { directory })
    for (const { path } of old.ok ? old.value : []) yield* ask(folders, portTimeoutMs, 'remove', { path })
    const methods = { [registerPath]: { requestStream: false } }
    const listened = yield* ask(server, portTimeoutMs, 'listen', {
      address: `${directory}/kubelet.sock`,
      port: 0,
      methods,
      messageBytesMax
    })
    if (!listened.ok) ctx.log('device plugins cannot register', { why: listened.error.detail })
  }

  handleCall({ id, message }: GrpcCall): void {
    const { server, ctx, root } = this.#options
    const {
      version: pluginVersion,
      endpoint,
      resourceName: resource,
      options
    } = deviceCodec.decode<RegisterRequest>('Register', message ?? new Uint8Array())
    const error = validateRegistration(pluginVersion, resource)
    if (error !== '') return ctx.tell(server, 'finish', { id, code: grpcCodes.unknown, text: error })
    this.#connect(resource, `${root}/device-plugins/${endpoint}`, options)
    ctx.tell(server, 'respond', { id, frame: frameOf([]) })
  }

  *register({ name, endpoint }: KubeletPlugin, versions: readonly string[]): Flow<string> {
    const error = validateRegistration(versions.includes(version) ? version : (versions[0] ?? ''), name)
    if (error !== '') return error
    const options = yield* this.#rpc.invoke<PluginOptions>(endpoint, deviceMethods.options, {}, callTimeoutMs)
    if (!options.ok) return options.error.detail
    this.#connect(name, endpoint, options.value)
    return ''
  }

  deregister({ name }: KubeletPlugin): undefined {
    this.#plugins.get(name)?.run.cancel()
    this.#handleDisconnect(name)
  }

  #connect(resource: string, socket: string, options: PluginOptions | undefined): void {
    this.#plugins.get(resource)?.run.cancel()
    this.#options.ctx.log('device plugin registered', { resource, socket })
    this.#plugins.set(resource, { socket, options, run: this.#options.ctx.run(this.#listAndWatch(resource, socket)) })
  }

  *#listAndWatch(resource: string, socket: string): Flow<void> {
    const call = { socket, method: deviceMethods.list.path, message: new Uint8Array() }
    const opened = yield* open(this.#options.local, portTimeoutMs, 'follow', call)
    if (!opened.ok) return this.#handleDisconnect(resource)
    const source = opened.value
    try {
      for (;;) {
        const batch = yield* source.next()
        if (batch.kind === 'end' || batch.kind === 'failed') return this.#handleDisconnect(resource)
        if (batch.kind !== 'items') continue
        for (const item of batch.items) {
          const { devices } = deviceCodec.decode<DeviceList>('Devices', item)
          this.#setDevices(resource, new Map(devices.map(({ ID, health }) => [ID, health === 'Healthy'])))
        }
      }
    } finally {
      source.close()
    }
  }

  /**
   * Marks the devices of a disconnected plugin as unhealthy. They are kept for a while, because the plugin may
   * reconnect.
   */
  #handleDisconnect(resource: string): void {
    const { ctx } = this.#options
    ctx.log('device plugin gone', { resource })
    this.#plugins.delete(resource)
    this.#setDevices(resource, new Map([...(this.#pool.devices.get(resource)?.keys() ?? [])].map(id => [id, false])))
    const forget = function* (this: DevicePlugins): Flow<void> {
      yield* sleepInRealTime(ctx, reconnectGraceMs)
      if (!this.#plugins.has(resource)) this.#setDevices(resource, new Map())
    }
    this.#expiryFlows.get(resource)?.cancel()
    this.#expiryFlows.set(resource, ctx.run(forget.call(this)))
  }

  #setDevices(resource: string, devices: ReadonlyMap<string, boolean>): void {
    this.#pool.devices.set(resource, devices)
    this.#save()
    this.#options.onStatusChange()
    this.#options.onHealthChange()
  }

  // Pods ---------------------------------------------------------------------------------------------------

  allocationsOf(pod: Pod, container: string): readonly DeviceAllocation[] {
    return this.#pool.allocationsOf(pod, container)
  }

  isHealthy(resource: string, device: string): boolean {
    return this.#pool.devices.get(resource)?.get(device) ?? true
  }

  /** Returns all healthy devices, including those that are allocated. */
  allocatable(): readonly { readonly resourceName: string; readonly deviceIds: readonly string[] }[] {
    return [...this.#pool.devices].map(([resourceName, devices]) => ({
      resourceName,
      deviceIds: [...devices].flatMap(([id, isHealthy]) => (isHealthy ? [id] : []))
    }))
  }

  needsDevices({ spec }: Pod): boolean {
    return [...(spec.initContainers ?? []), ...spec.containers].some(
      container => this.#pool.requestedBy(container).length > 0
    )
  }

  /** Allocates the pod's devices. Returns upstream's error message if that fails. */
  *allocate(pod: Pod): Flow<string | undefined> {
    while (this.#isBusy) yield* sleep('monotonic', lockPollMs)
    this.#isBusy = true
    try {
      const { initContainers = [], containers } = pod.spec
      const reusable = new Map<string, readonly string[]>() // Devices of init containers that will have exited.
      for (const container of [...initContainers, ...containers]) {
        const runsToCompletion = initContainers.includes(container) && container.restartPolicy !== 'Always'
        for (const [resource, count] of this.#pool.requestedBy(container)) {
          if (
            isProvidedByClaim(pod, resource) ||
            this.#pool.allocationsOf(pod, container.name).some(existing => existing.resource === resource)
          )
            continue
          const allocation = yield* this.#allocateResource(
            pod,
            container.name,
            resource,
            count,
            reusable.get(resource) ?? []
          )
          if (typeof allocation === 'string') return allocation
          const others = (reusable.get(resource) ?? []).filter(id => !allocation.devices.includes(id))
          reusable.set(resource, runsToCompletion ? [...others, ...allocation.devices] : others)
        }
      }
      return undefined
    } finally {
      this.#isBusy = false
      this.#save()
    }
  }

  *#allocateResource(
    pod: Pod,
    container: string,
    resource: string,
    count: number,
    reusable: readonly string[]
  ): Flow<DeviceAllocation | string> {
    const choice = this.#pool.candidates(resource, count, reusable)
    if (typeof choice === 'string') return choice
    const plugin = this.#plugins.get(resource)
    if (plugin === undefined) return `cannot allocate unregistered device ${resource}`
    const { free, required } = choice
    const hasChoice = required.length < count && free.length > count - required.length
    const preferred =
      hasChoice && plugin.options?.getPreferredAllocationAvailable === true
        ? yield* this.#fetchPreferred(plugin, free, required, count)
        : []
    if (typeof preferred === 'string') return preferred
    const order = [...required, ...preferred.filter(id => free.includes(id)), ...free]
    const devices = [...new Set(order)].slice(0, count)
    const request = { containerRequests: [{ devicesIds: devices }] }
    const response = yield* this.#rpc.invoke<{ containerResponses: readonly ContainerAllocateResponse[] }>(
      plugin.socket,
      deviceMethods.allocate,
      request,
      callTimeoutMs
    )
    if (!response.ok) return response.error.detail
    const [containerResponse] = response.value.containerResponses
    if (containerResponse === undefined) return 'no containers return in allocation response'
    const allocation: DeviceAllocation = {
      pod: pod.metadata.uid ?? '',
      container,
      resource,
      devices,
      gifts: containerResponse
    }
    this.#pool.given = [...this.#pool.given, allocation]
    return allocation
  }

  *#fetchPreferred(
    { socket }: PluginConnection,
    free: readonly string[],
    required: readonly string[],
    count: number
  ): Flow<readonly string[] | string> {
    const request = {
      availableDeviceIDs: [...required, ...free],
      mustIncludeDeviceIDs: required,
      allocationSize: count
    }
    type Choices = { readonly containerResponses: readonly { readonly deviceIDs: readonly string[] }[] }
    const response = yield* this.#rpc.invoke<Choices>(
      socket,
      deviceMethods.prefer,
      { containerRequests: [request] },
      callTimeoutMs
    )
    return response.ok ? (response.value.containerResponses[0]?.deviceIDs ?? []) : response.error.detail
  }

  /**
   * Returns the environment variables for the devices of a starting container, or an error message if it cannot start.
   */
  *environment(pod: Pod, { name }: Container): Flow<Record<string, string> | string> {
    const env: Record<string, string> = {}
    const cdi: string[] = []
    for (const { resource, devices, gifts: containerResponse } of this.#pool.allocationsOf(pod, name)) {
      const plugin = this.#plugins.get(resource)
      if (plugin?.options?.preStartRequired === true) {
        const ready = yield* this.#rpc.invoke(
          plugin.socket,
          deviceMethods.preStart,
          { devicesIds: devices },
          callTimeoutMs
        )
        if (!ready.ok) return `device plugin PreStartContainer rpc failed with err: ${ready.error.detail}`
      }
      for (const { key, value } of containerResponse.envs) setOwn(env, key, value)
      cdi.push(...containerResponse.cdiDevices.map(device => device.name))
    }
    if (cdi.length === 0) return env
    const files = yield* ask(this.#options.files, portTimeoutMs, 'read', { directory: `${this.#options.root}/cdi` })
    const cdiEnv = cdiEnvironment(cdi, files.ok ? parseManifests(files.value) : [])
    return typeof cdiEnv === 'string' ? cdiEnv : { ...env, ...cdiEnv }
  }

  /** Returns the host directories and files that must be mounted for the container's devices. */
  mounts(pod: Pod, container: string): ContainerAllocateResponse['mounts'] {
    return this.#pool.allocationsOf(pod, container).flatMap(({ gifts: containerResponse }) => containerResponse.mounts)
  }

  /** Releases the devices of a pod that has terminated or was deleted. */
  release(pod: string): void {
    if (this.#pool.release(pod)) this.#save()
  }

  /** Releases the devices of all pods that are not in `pods`. */
  retainPods(pods: ReadonlySet<string>): void {
    for (const { pod } of this.#pool.given) if (!pods.has(pod)) this.release(pod)
  }

  get #file(): string {
    return `${this.#options.root}/devices.json`
  }

  #save(): void {
    this.#options.ctx.tell(this.#options.folders, 'write', { path: this.#file, text: JSON.stringify(this.#pool.state) })
  }
}

function validateRegistration(pluginVersion: string, resource: string): string {
  if (pluginVersion !== version)
    return `requested API version "${pluginVersion}" is not supported by kubelet. Supported version is ["${version}"]`
  return resourceName.test(resource) ? '' : `the ResourceName "${resource}" is invalid`
}
