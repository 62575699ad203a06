// Discovers plugins that create a socket in the kubelet's `plugins_registry`, and passes each one to the handler for
// its type (upstream's pluginmanager).
//
// Each socket file is registered once, even if it replaces another file between two polls. A plugin that does not
// respond does not block the others.

import type { LocalGrpcProtocol } from '../../../io/local-grpc/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'
import { PluginCalls } from './calls.js'
import { driverCodec, driverMethods, type PluginInfo } from './dra/messages.js'

export interface Plugin {
  readonly name: string
  readonly endpoint: string // The path of the plugin's socket.
}

/** Handles the registration of one type of plugin. */
export interface PluginHandler {
  readonly type: string // For example `DRAPlugin` or `CSIPlugin`.
  /** Returns an error message, or an empty string if the plugin was registered. */
  register(plugin: Plugin, versions: readonly string[]): Flow<string> | string
  gone(plugin: Plugin): Flow<void> | undefined
}

interface Known {
  readonly handler: PluginHandler
  readonly plugin: Plugin
  readonly versions: readonly string[]
}

const lookMs = 1_000
const busyLookMs = 20
const registrationTimeoutMs = 10_000
const readTimeoutMs = 10_000

export class PluginRegistry {
  readonly #ctx: ClientContext
  readonly #local: Ref<LocalGrpcProtocol>
  readonly #calls: PluginCalls
  readonly #handlers: readonly PluginHandler[]
  readonly #known = new Map<string, Known>() // Keyed by the path of the registration socket.
  readonly #answered = new Map<string, string>() // The identity of each socket file that was registered or rejected, keyed by path.
  readonly #busySockets = new Set<string>()
  readonly #busyNames = new Set<string>()

  constructor(ctx: ClientContext, local: Ref<LocalGrpcProtocol>, handlers: readonly PluginHandler[]) {
    this.#ctx = ctx
    this.#local = local
    this.#calls = new PluginCalls(local, driverCodec)
    this.#handlers = handlers
  }

  /** Polls the directory for sockets that appear, disappear or are replaced. */
  *follow(directory: string): Flow<void> {
    for (; ; yield* sleep('real', lookMs)) {
      const found = yield* ask(this.#local, readTimeoutMs, 'sockets', { directory })
      if (!found.ok) continue
      const files = new Map(found.value.map(({ path, file }) => [path, file]))
      for (const socket of new Set([...this.#answered.keys(), ...files.keys()])) {
        if (this.#busySockets.has(socket) || this.#answered.get(socket) === files.get(socket)) continue
        this.#busySockets.add(socket)
        this.#ctx.run(this.#changed(socket, files.get(socket)))
      }
    }
  }

  /** `file` identifies the file that is now at the socket's path. It is undefined if the socket was removed. */
  *#changed(socket: string, file: string | undefined): Flow<void> {
    const known = this.#known.get(socket)
    if (known !== undefined) yield* this.#alone(known.plugin.name, this.#gone(socket, known))
    this.#answered.delete(socket)
    if (file !== undefined && (yield* this.#register(socket))) this.#answered.set(socket, file)
    this.#busySockets.delete(socket)
  }

  /**
   * Serializes work on plugins with the same name, so that deregistering an old instance does not undo the registration
   * of its successor.
   */
  *#alone<T>(name: string, work: Flow<T>): Flow<T> {
    while (this.#busyNames.has(name)) yield* sleep('real', busyLookMs)
    this.#busyNames.add(name)
    try {
      return yield* work
    } finally {
      this.#busyNames.delete(name)
    }
  }

  /** Deregisters a plugin. If another instance with the same name remains, as in a rolling update, that instance takes over. */
  *#gone(socket: string, { handler, plugin }: Known): Flow<void> {
    this.#known.delete(socket)
    this.#ctx.log('driver gone', { name: plugin.name, socket })
    const other = [...this.#known.values()].reverse().find(one => one.handler === handler && one.plugin.name === plugin.name)
    if (other === undefined) yield* handler.gone(plugin) ?? []
    else yield* registered(handler, other.plugin, other.versions)
  }

  /** Returns false if the plugin does not respond, which may mean that it is not listening yet. */
  *#register(socket: string): Flow<boolean> {
    const info = yield* this.#calls.ask<PluginInfo>(socket, driverMethods.info, {}, registrationTimeoutMs)
    if (!info.ok) return false
    const { name } = info.value
    const fault = yield* this.#alone(name, this.#accept(socket, info.value))
    this.#ctx.log(fault === '' ? 'driver registered' : 'driver refused', { name, socket, ...(fault !== '' && { why: fault }) })
    yield* this.#calls.ask(socket, driverMethods.notify, { pluginRegistered: fault === '', error: fault }, registrationTimeoutMs)
    return true
  }

  /** Returns an error message, or an empty string if the handler accepted the plugin. */
  *#accept(socket: string, { type, name, endpoint, supportedVersions: versions }: PluginInfo): Flow<string> {
    const handler = this.#handlers.find(one => one.type === type)
    if (handler === undefined) return `RegisterPlugin error -- no handler registered for plugin type: ${type} at socket ${socket}`
    const plugin = { name, endpoint: endpoint || socket }
    const fault = yield* registered(handler, plugin, versions)
    if (fault === '') this.#known.set(socket, { handler, plugin, versions })
    return fault
  }
}

function* registered(handler: PluginHandler, plugin: Plugin, versions: readonly string[]): Flow<string> {
  const fault = handler.register(plugin, versions)
  return typeof fault === 'string' ? fault : yield* fault
}
