// Implements the module port by calling a user's JS module in this thread. See lib/containers/js-module/protocol.ts for
// the module's API.

import { Console } from 'node:console'
import { once } from 'node:events'
import { Writable } from 'node:stream'
import { readResolvConf } from '../../../io/dns/index.js'
import { Network } from '../../../io/network/index.js'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import {
  type AnyActor,
  type Context,
  type DeferredReply,
  type PortFactory,
  type Ref,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { type PortServices, scratchDirOf } from '../../../runtime/threads/index.js'
import type { ModuleOwner, ModuleProtocol, ModuleRun } from '../index.js'
import { createClusterResolver, routeLookups } from './dns-lookup.js'
import { type FetchHandler, ModuleServers } from './http-servers.js'
import { ModuleListeners } from './listeners.js'
import { ModuleFiles } from './mounted-files.js'
import { reportBypasses } from './native-socket-detection.js'
import { routeOutgoingConnections } from './outgoing-connections.js'

type Main = (container: object) => unknown

interface InternalMessages {
  threadChanged(request: { readonly deferredReply: DeferredReply<unknown> }): void
  loaded(outcome: { readonly error?: string }): void
  wrote(output: { readonly stream: 'stdout' | 'stderr'; readonly text: string }): void
  ended(exit: { readonly code: number; readonly detail?: string }): void
  bound(port: Parameters<ModuleOwner['modulePortMoved']>[0]): void
}

type PostMessage = <K extends keyof InternalMessages & string>(
  type: K,
  body: Parameters<InternalMessages[K]>[0]
) => void

const terminatedCode = 143

export const module =
  (services: PortServices): PortFactory =>
  (owner, post) => {
    const to = owner as Ref<ModuleOwner>
    const running = new RunningModule(services, post)
    let pendingReply: DeferredReply<unknown> | undefined
    const on: Record<
      keyof ModuleProtocol | keyof InternalMessages,
      (ctx: Context<InternalMessages>, state: undefined, body: never) => unknown
    > = {
      run(ctx, _, run: ModuleRun): Rejection | undefined {
        if (pendingReply !== undefined) return reject('exists', 'the module runs')
        pendingReply = (ctx as unknown as { defer(): DeferredReply<unknown> }).defer()
        void running.execute(run)
        return undefined
      },
      signal: (_ctx, _state, { name }: { readonly name: string }) => running.signal(name),
      refresh: (_ctx, _state, volumes: readonly VolumeFiles[]) => running.files?.refresh(volumes),
      setThreadPaused(ctx, _, { address, isPaused }: Parameters<ModuleProtocol['setThreadPaused']>[0]) {
        const deferredReply = (ctx as unknown as { defer(): DeferredReply<unknown> }).defer()
        // The call fails only while the cluster stops.
        services.directory.setChildPaused(address, isPaused).then(
          () => post('threadChanged', { deferredReply }),
          () => undefined
        )
        return deferredReply
      },
      threadChanged: (ctx, _, { deferredReply }: Parameters<InternalMessages['threadChanged']>[0]) =>
        ctx.reply(deferredReply, undefined),
      loaded(ctx, _, { error }: { readonly error?: string }) {
        if (error !== undefined) running.close()
        if (pendingReply !== undefined)
          ctx.reply(pendingReply, error === undefined ? undefined : reject('invalid', error))
      },
      wrote: (ctx, _, output: Parameters<InternalMessages['wrote']>[0]) => ctx.tell(to, 'moduleOutput', output),
      ended(ctx, _, exit: Parameters<InternalMessages['ended']>[0]) {
        running.close()
        ctx.tell(to, 'moduleExit', exit)
      },
      bound: (ctx, _, moved: Parameters<InternalMessages['bound']>[0]) => ctx.tell(to, 'modulePortMoved', moved)
    }
    const stopping = (): void => {
      running.signal('SIGKILL')
      running.close()
    }
    return { name: 'module', init: () => undefined, on: on as unknown as AnyActor['on'], stopping }
  }

class RunningModule {
  files: ModuleFiles | undefined
  readonly #network: Network
  readonly #post: PostMessage
  readonly #servers: ModuleServers
  readonly #abort = new AbortController()
  #listeners: ModuleListeners | undefined

  constructor(services: PortServices, post: PostMessage) {
    this.#network = new Network(services)
    this.#post = post
    this.#servers = new ModuleServers(this.#network.addresses, moved => post('bound', moved))
  }

  async execute(run: ModuleRun): Promise<void> {
    const listeners = this.#prepareThread(run)
    const main = await this.#load(run, listeners)
    if (typeof main === 'string') return this.#post('loaded', { error: main })
    try {
      const result = (async () => main(this.#containerOf(run)))()
      // The promise is awaited below. This only prevents an unhandled rejection until then.
      result.catch(() => undefined)
      await Promise.all([this.#servers.waitUntilListening(), listeners.waitUntilListening()])
      this.#post('loaded', {})
      const code = await result
      this.#post('ended', { code: typeof code === 'number' && Number.isInteger(code) ? code & 255 : 0 })
    } catch (error) {
      this.#post('ended', { code: 1, detail: error instanceof Error ? (error.stack ?? error.message) : String(error) })
    }
  }

  signal(name: string): void {
    this.#abort.abort(name)
    if (name === 'SIGKILL') this.#stopServing()
  }

  close(): void {
    this.#stopServing()
    this.files?.remove()
  }

  #stopServing(): void {
    this.#servers.close()
    this.#listeners?.close()
  }

  /** Makes this thread look like the container. */
  #prepareThread({ resolvConf, pod, env }: ModuleRun): ModuleListeners {
    const resolveName = createClusterResolver(this.#network, readResolvConf(resolvConf), pod.ip)
    routeOutgoingConnections(this.#network, pod.ip, resolveName)
    routeLookups(resolveName)
    reportBypasses(this.#network, pod.ip)
    Object.assign(process.env, env)
    const toLog = (stream: 'stdout' | 'stderr'): Writable =>
      new Writable({ decodeStrings: false, write: (text, _, done) => done(void this.#post('wrote', { stream, text })) })
    globalThis.console = new Console(toLog('stdout'), toLog('stderr'))
    this.#listeners = new ModuleListeners(this.#network.addresses, pod.ip, moved => this.#post('bound', moved))
    return this.#listeners
  }

  /**
   * Imports the module and returns its main function, or an error message. Mounts are set up first, because it may read
   * files while it loads. A module that only opens a server runs until it is stopped.
   */
  async #load({ url, mounts, volumes }: ModuleRun, listeners: ModuleListeners): Promise<Main | string> {
    const { signal } = this.#abort
    try {
      this.files = new ModuleFiles(mounts, volumes, scratchDirOf(this.#network.services.dataDir))
      const main = ((await import(url)) as { default?: unknown }).default
      if (typeof main === 'function') return main as Main
      if (!listeners.hasPodListener) return 'its default export is not a function'
      return async () => (signal.aborted || (await once(signal, 'abort'))) && terminatedCode
    } catch (error) {
      return error instanceof Error ? error.message : String(error)
    }
  }

  #containerOf({ args, env, pod, image }: ModuleRun): object {
    const line =
      (stream: 'stdout' | 'stderr') =>
      (...values: unknown[]) =>
        this.#post('wrote', { stream, text: `${values.map(String).join(' ')}\n` })
    const http = (port: number, serve: FetchHandler) => this.#servers.listen(pod.ip, port, serve)
    return { args, env, pod, image, signal: this.#abort.signal, log: line('stdout'), error: line('stderr'), http }
  }
}
