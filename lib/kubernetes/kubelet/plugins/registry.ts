// Discovers plugins that create a socket in the kubelet's `plugins_registry`, and passes each one to the handler for
// its type (upstream's pluginmanager).
//
// Each socket file is registered once, even if it replaces another file between two polls. A plugin that does not
// respond does not block the others.

import type { LocalGrpcProtocol } from '../../../io/local-grpc/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'
import { driverCodec, driverMethods, type PluginInfo } from './dra/messages.js'
import { PluginClient } from './plugin-client.js'

export interface KubeletPlugin {
  readonly name: string
  readonly endpoint: string // The path of the plugin's socket.
}

/** Handles the registration of one type of plugin. */
export interface PluginHandler {
  readonly type: string // For example `DRAPlugin` or `CSIPlugin`.
  /** Returns an error message, or an empty string if the plugin was registered. */
  register(plugin: KubeletPlugin, versions: readonly string[]): Flow<string> | string
  deregister(plugin: KubeletPlugin): Flow<void> | undefined
}

interface RegisteredPlugin {
  readonly handler: PluginHandler
  readonly plugin: KubeletPlugin
  readonly versions: readonly string[]
}

const pollMs = 1_000
const lockPollMs = 20
const registrationTimeoutMs = 10_000
const readTimeoutMs = 10_000

export class PluginRegistry {
  readonly #ctx: ClientContext
  readonly #local: Ref<LocalGrpcProtocol>
  readonly #rpc: PluginClient
  readonly #handlers: readonly PluginHandler[]
  readonly #registered = new Map<string, RegisteredPlugin>() // Keyed by the path of the registration socket.
  /** The identity of each socket file that was registered or rejected, keyed by path. */
  readonly #handledFiles = new Map<string, string>()
  readonly #busySockets = new Set<string>()
  readonly #busyNames = new Set<string>()

  constructor(ctx: ClientContext, local: Ref<LocalGrpcProtocol>, handlers: readonly PluginHandler[]) {
    this.#ctx = ctx
    this.#local = local
    this.#rpc = new PluginClient(local, driverCodec)
    this.#handlers = handlers
  }

  /** Polls the directory for sockets that appear, disappear or are replaced. */
  *watch(directory: string): Flow<void> {
    for (; ; yield* sleep('monotonic', pollMs)) {
      const found = yield* ask(this.#local, readTimeoutMs, 'sockets', { directory })
      if (!found.ok) continue
      const files = new Map(found.value.map(({ path, file }) => [path, file]))
      for (const socket of new Set([...this.#handledFiles.keys(), ...files.keys()])) {
        if (this.#busySockets.has(socket) || this.#handledFiles.get(socket) === files.get(socket)) continue
        this.#busySockets.add(socket)
        this.#ctx.run(this.#handleSocketChange(socket, files.get(socket)))
      }
    }
  }

  /** `file` identifies the file that is now at the socket's path. It is undefined if the socket was removed. */
  *#handleSocketChange(socket: string, file: string | undefined): Flow<void> {
    const existing = this.#registered.get(socket)
    if (existing !== undefined) yield* this.#withNameLock(existing.plugin.name, this.#deregister(socket, existing))
    this.#handledFiles.delete(socket)
    if (file !== undefined && (yield* this.#register(socket))) this.#handledFiles.set(socket, file)
    this.#busySockets.delete(socket)
  }

  /**
   * Serializes work on plugins with the same name, so that deregistering an old instance does not undo the registration
   * of its successor.
   */
  *#withNameLock<T>(name: string, work: Flow<T>): Flow<T> {
    while (this.#busyNames.has(name)) yield* sleep('monotonic', lockPollMs)
    this.#busyNames.add(name)
    try {
      return yield* work
    } finally {
      this.#busyNames.delete(name)
    }
  }

  /**
   * Deregisters a plugin. If another instance with the same name remains, as in a rolling update, that instance takes
   * over.
   */
  *#deregister(socket: string, { handler, plugin }: RegisteredPlugin): Flow<void> {
    this.#registered.delete(socket)
    this.#ctx.log('driver gone', { name: plugin.name, socket })
    const other = [...this.#registered.values()]
      .reverse()
      .find(candidate => candidate.handler === handler && candidate.plugin.name === plugin.name)
    if (other === undefined) yield* handler.deregister(plugin) ?? []
    else yield* registerWith(handler, other.plugin, other.versions)
  }

  /** Returns false if the plugin does not respond, which may mean that it is not listening yet. */
  *#register(socket: string): Flow<boolean> {
    const info = yield* this.#rpc.invoke<PluginInfo>(socket, driverMethods.info, {}, registrationTimeoutMs)
    if (!info.ok) return false
    const { name } = info.value
    const error = yield* this.#withNameLock(name, this.#accept(socket, info.value))
    this.#ctx.log(error === '' ? 'driver registered' : 'driver refused', {
      name,
      socket,
      ...(error !== '' && { why: error })
    })
    yield* this.#rpc.invoke(
      socket,
      driverMethods.notify,
      { pluginRegistered: error === '', error: error },
      registrationTimeoutMs
    )
    return true
  }

  /** Returns an error message, or an empty string if the handler accepted the plugin. */
  *#accept(socket: string, { type, name, endpoint, supportedVersions: versions }: PluginInfo): Flow<string> {
    const handler = this.#handlers.find(candidate => candidate.type === type)
    if (handler === undefined)
      return `RegisterPlugin error -- no handler registered for plugin type: ${type} at socket ${socket}`
    const plugin = { name, endpoint: endpoint || socket }
    const error = yield* registerWith(handler, plugin, versions)
    if (error === '') this.#registered.set(socket, { handler, plugin, versions })
    return error
  }
}

function* registerWith(handler: PluginHandler, plugin: KubeletPlugin, versions: readonly string[]): Flow<string> {
  const error = handler.register(plugin, versions)
  return typeof error === 'string' ? error : yield* error
}
