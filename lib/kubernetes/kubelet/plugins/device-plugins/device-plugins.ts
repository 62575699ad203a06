// Manages device plugins, which are programs on the host that add devices to a node (upstream's cm/devicemanager). They
// register at `device-plugins/kubelet.sock` or in `plugins_registry`, and then stream their device lists.
//
// A device belongs to one pod at a time. Allocations are stored in a file, so this also holds across kubelet restarts.

import type { FoldersProtocol } from '../../../../io/folders/index.js'
import { frameOf, type GrpcCall, type GrpcProtocol, grpcCodes } from '../../../../io/grpc/index.js'
import type { LocalGrpcProtocol } from '../../../../io/local-grpc/index.js'
import type { TextFilesProtocol } from '../../../../io/text-files/index.js'
import { ask, type Flow, open, type Ref, type Running, sleep } from '../../../../runtime/actor/index.js'
import { setOwn } from '../../../../runtime/std/index.js'
import type { ClientContext } from '../../../client/index.js'
import { isClaimed } from '../../../devices/index.js'
import type { Container, Pod } from '../../../kinds/index.js'
import { objectsInAll } from '../../static-pods/manifests.js'
import { PluginCalls } from '../calls.js'
import { cdiEnvironment } from '../cdi.js'
import type { Plugin, PluginHandler } from '../registry.js'
import {
  type DeviceGifts,
  type DeviceList,
  deviceCodec,
  deviceMethods,
  type PluginOptions,
  type Registration,
  registerPath
} from './messages.js'
import { DevicePool, type Given } from './pool.js'

export interface DevicePluginsOptions {
  readonly ctx: ClientContext
  readonly local: Ref<LocalGrpcProtocol>
  readonly server: Ref<GrpcProtocol>
  readonly folders: Ref<FoldersProtocol>
  readonly files: Ref<TextFilesProtocol>
  readonly root: string
  /** Called when the node's status needs to be updated. */
  readonly changed: () => void
  /** Called when device health may have changed, which affects the status of pods. */
  readonly healthChanged: () => void
}

interface Connected {
  readonly socket: string
  readonly options: PluginOptions | undefined
  readonly run: Running
}

const version = 'v1beta1'
const callTimeoutMs = 30_000 // This matches upstream's timeout for PreStartContainer.
const portTimeoutMs = 10_000
const busyLookMs = 10
const messageBytesMax = 1 << 20
const forgetMs = 300_000 // As in upstream, the devices of a disconnected plugin are removed after this time.
const resourceName = /^(?!.*kubernetes\.io\/)(?!requests\.)[a-z0-9.-]+\/[A-Za-z0-9][A-Za-z0-9._-]*$/

export class DevicePlugins implements PluginHandler {
  readonly type = 'DevicePlugin'
  readonly #options: DevicePluginsOptions
  readonly #calls: PluginCalls
  readonly #plugins = new Map<string, Connected>() // Keyed by resource name.
  /** For each resource, the flow that removes its devices `forgetMs` after its plugin last disconnected. */
  readonly #forgetting = new Map<string, Running>()
  #pool = new DevicePool()
  #isBusy = false

  constructor(options: DevicePluginsOptions) {
    this.#options = options
    this.#calls = new PluginCalls(options.local, deviceCodec)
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

  called({ id, message }: GrpcCall): void {
    const { server, ctx, root } = this.#options
    const {
      version: its,
      endpoint,
      resourceName: resource,
      options
    } = deviceCodec.decode<Registration>('Register', message ?? new Uint8Array())
    const fault = faultOf(its, resource)
    if (fault !== '') return ctx.tell(server, 'finish', { id, code: grpcCodes.unknown, text: fault })
    this.#connect(resource, `${root}/device-plugins/${endpoint}`, options)
    ctx.tell(server, 'respond', { id, frame: frameOf([]) })
  }

  *register({ name, endpoint }: Plugin, versions: readonly string[]): Flow<string> {
    const fault = faultOf(versions.includes(version) ? version : (versions[0] ?? ''), name)
    if (fault !== '') return fault
    const options = yield* this.#calls.ask<PluginOptions>(endpoint, deviceMethods.options, {}, callTimeoutMs)
    if (!options.ok) return options.error.detail
    this.#connect(name, endpoint, options.value)
    return ''
  }

  gone({ name }: Plugin): undefined {
    this.#plugins.get(name)?.run.cancel()
    this.#lost(name)
  }

  #connect(resource: string, socket: string, options: PluginOptions | undefined): void {
    this.#plugins.get(resource)?.run.cancel()
    this.#options.ctx.log('device plugin registered', { resource, socket })
    this.#plugins.set(resource, { socket, options, run: this.#options.ctx.run(this.#follow(resource, socket)) })
  }

  *#follow(resource: string, socket: string): Flow<void> {
    const call = { socket, method: deviceMethods.list.path, message: new Uint8Array() }
    const opened = yield* open(this.#options.local, portTimeoutMs, 'follow', call)
    if (!opened.ok) return this.#lost(resource)
    const source = opened.value
    try {
      for (;;) {
        const batch = yield* source.next()
        if (batch.kind === 'end' || batch.kind === 'failed') return this.#lost(resource)
        if (batch.kind !== 'items') continue
        for (const item of batch.items) {
          const { devices } = deviceCodec.decode<DeviceList>('Devices', item)
          this.#set(resource, new Map(devices.map(({ ID, health }) => [ID, health === 'Healthy'])))
        }
      }
    } finally {
      source.close()
    }
  }

  /** Marks the devices of a disconnected plugin as unhealthy. They are kept for a while, because the plugin may reconnect. */
  #lost(resource: string): void {
    const { ctx } = this.#options
    ctx.log('device plugin gone', { resource })
    this.#plugins.delete(resource)
    this.#set(resource, new Map([...(this.#pool.devices.get(resource)?.keys() ?? [])].map(id => [id, false])))
    const forget = function* (this: DevicePlugins): Flow<void> {
      yield* sleep('real', forgetMs)
      if (!this.#plugins.has(resource)) this.#set(resource, new Map())
    }
    this.#forgetting.get(resource)?.cancel()
    this.#forgetting.set(resource, ctx.run(forget.call(this)))
  }

  #set(resource: string, devices: ReadonlyMap<string, boolean>): void {
    this.#pool.devices.set(resource, devices)
    this.#save()
    this.#options.changed()
    this.#options.healthChanged()
  }

  // Pods ---------------------------------------------------------------------------------------------------

  of(pod: Pod, container: string): readonly Given[] {
    return this.#pool.of(pod, container)
  }

  isHealthy(resource: string, device: string): boolean {
    return this.#pool.devices.get(resource)?.get(device) ?? true
  }

  /** Returns all healthy devices, including those that are allocated. */
  allocatable(): readonly { readonly resourceName: string; readonly deviceIds: readonly string[] }[] {
    return [...this.#pool.devices].map(([resourceName, devices]) => ({
      resourceName,
      deviceIds: [...devices].flatMap(([id, isWell]) => (isWell ? [id] : []))
    }))
  }

  wants({ spec }: Pod): boolean {
    return [...(spec.initContainers ?? []), ...spec.containers].some(container => this.#pool.wanted(container).length > 0)
  }

  /** Allocates the pod's devices. Returns upstream's error message if that fails. */
  *allocate(pod: Pod): Flow<string | undefined> {
    while (this.#isBusy) yield* sleep('real', busyLookMs)
    this.#isBusy = true
    try {
      const { initContainers = [], containers } = pod.spec
      const reusable = new Map<string, readonly string[]>() // Devices of init containers that will have exited.
      for (const container of [...initContainers, ...containers]) {
        const isOver = initContainers.includes(container) && container.restartPolicy !== 'Always'
        for (const [resource, count] of this.#pool.wanted(container)) {
          if (isClaimed(pod, resource) || this.#pool.of(pod, container.name).some(one => one.resource === resource)) continue
          const given = yield* this.#give(pod, container.name, resource, count, reusable.get(resource) ?? [])
          if (typeof given === 'string') return given
          const others = (reusable.get(resource) ?? []).filter(id => !given.devices.includes(id))
          reusable.set(resource, isOver ? [...others, ...given.devices] : others)
        }
      }
      return undefined
    } finally {
      this.#isBusy = false
      this.#save()
    }
  }

  *#give(pod: Pod, container: string, resource: string, count: number, reusable: readonly string[]): Flow<Given | string> {
    const choice = this.#pool.choice(resource, count, reusable)
    if (typeof choice === 'string') return choice
    const plugin = this.#plugins.get(resource)
    if (plugin === undefined) return `cannot allocate unregistered device ${resource}`
    const { free, first } = choice
    const isOpen = first.length < count && free.length > count - first.length
    const preferred =
      isOpen && plugin.options?.getPreferredAllocationAvailable === true ? yield* this.#prefer(plugin, free, first, count) : []
    if (typeof preferred === 'string') return preferred
    const order = [...first, ...preferred.filter(id => free.includes(id)), ...free]
    const devices = [...new Set(order)].slice(0, count)
    const asked = { containerRequests: [{ devicesIds: devices }] }
    const answer = yield* this.#calls.ask<{ containerResponses: readonly DeviceGifts[] }>(
      plugin.socket,
      deviceMethods.allocate,
      asked,
      callTimeoutMs
    )
    if (!answer.ok) return answer.error.detail
    const [gifts] = answer.value.containerResponses
    if (gifts === undefined) return 'no containers return in allocation response'
    const given: Given = { pod: pod.metadata.uid ?? '', container, resource, devices, gifts }
    this.#pool.given = [...this.#pool.given, given]
    return given
  }

  *#prefer({ socket }: Connected, free: readonly string[], first: readonly string[], count: number): Flow<readonly string[] | string> {
    const one = { availableDeviceIDs: [...first, ...free], mustIncludeDeviceIDs: first, allocationSize: count }
    type Choices = { readonly containerResponses: readonly { readonly deviceIDs: readonly string[] }[] }
    const answer = yield* this.#calls.ask<Choices>(socket, deviceMethods.prefer, { containerRequests: [one] }, callTimeoutMs)
    return answer.ok ? (answer.value.containerResponses[0]?.deviceIDs ?? []) : answer.error.detail
  }

  /** Returns the environment variables for the devices of a starting container, or an error message if it cannot start. */
  *environment(pod: Pod, { name }: Container): Flow<Record<string, string> | string> {
    const env: Record<string, string> = {}
    const cdi: string[] = []
    for (const { resource, devices, gifts } of this.#pool.of(pod, name)) {
      const plugin = this.#plugins.get(resource)
      if (plugin?.options?.preStartRequired === true) {
        const ready = yield* this.#calls.ask(plugin.socket, deviceMethods.preStart, { devicesIds: devices }, callTimeoutMs)
        if (!ready.ok) return `device plugin PreStartContainer rpc failed with err: ${ready.error.detail}`
      }
      for (const { key, value } of gifts.envs) setOwn(env, key, value)
      cdi.push(...gifts.cdiDevices.map(device => device.name))
    }
    if (cdi.length === 0) return env
    const files = yield* ask(this.#options.files, portTimeoutMs, 'read', { directory: `${this.#options.root}/cdi` })
    const described = cdiEnvironment(cdi, files.ok ? objectsInAll(files.value) : [])
    return typeof described === 'string' ? described : { ...env, ...described }
  }

  /** Returns the host directories and files that must be mounted for the container's devices. */
  mounts(pod: Pod, container: string): DeviceGifts['mounts'] {
    return this.#pool.of(pod, container).flatMap(({ gifts }) => gifts.mounts)
  }

  /** Releases the devices of a pod that has terminated or was deleted. */
  release(pod: string): void {
    if (this.#pool.release(pod)) this.#save()
  }

  /** Releases the devices of all pods that are not in `pods`. */
  keep(pods: ReadonlySet<string>): void {
    for (const { pod } of this.#pool.given) if (!pods.has(pod)) this.release(pod)
  }

  get #file(): string {
    return `${this.#options.root}/devices.json`
  }

  #save(): void {
    this.#options.ctx.tell(this.#options.folders, 'write', { path: this.#file, text: JSON.stringify(this.#pool.state) })
  }
}

function faultOf(its: string, resource: string): string {
  if (its !== version) return `requested API version "${its}" is not supported by kubelet. Supported version is ["${version}"]`
  return resourceName.test(resource) ? '' : `the ResourceName "${resource}" is invalid`
}
