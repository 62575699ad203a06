// Implements the module port by calling a user's JS module in this thread. See lib/containers/module/protocol.ts for the module's API.

import { Console } from 'node:console'
import { once } from 'node:events'
import { Writable } from 'node:stream'
import { readResolvConf } from '../../../io/dns/index.js'
import { Network } from '../../../io/network/index.js'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { type AnyActor, type Context, type Later, type PortFactory, type Ref, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type PortServices, scratchIn } from '../../../runtime/threads/index.js'
import type { ModuleOwner, ModuleProtocol, ModuleRun } from '../index.js'
import { reportBypasses } from './bypasses.js'
import { routeDials } from './dials.js'
import { ModuleFiles } from './files.js'
import { ModuleListens } from './listens.js'
import { findIn, routeLookups } from './names.js'
import { ModuleServers, type Serve } from './servers.js'

type Main = (container: object) => unknown

interface Notices {
  threadChanged(request: { readonly later: Later<unknown> }): void
  loaded(outcome: { readonly error?: string }): void
  wrote(output: { readonly stream: 'stdout' | 'stderr'; readonly text: string }): void
  ended(exit: { readonly code: number; readonly detail?: string }): void
  bound(port: Parameters<ModuleOwner['modulePortMoved']>[0]): void
}

type Tell = <K extends keyof Notices & string>(type: K, body: Parameters<Notices[K]>[0]) => void

const terminatedCode = 143

export const module =
  (services: PortServices): PortFactory =>
  (owner, post) => {
    const to = owner as Ref<ModuleOwner>
    const running = new RunningModule(services, post)
    let waiting: Later<unknown> | undefined
    const on: Record<keyof ModuleProtocol | keyof Notices, (ctx: Context<Notices>, state: undefined, body: never) => unknown> = {
      run(ctx, _, run: ModuleRun): Refusal | undefined {
        if (waiting !== undefined) return refuse('exists', 'the module runs')
        waiting = (ctx as unknown as { defer(): Later<unknown> }).defer()
        void running.play(run)
        return undefined
      },
      signal: (_ctx, _state, { name }: { readonly name: string }) => running.signal(name),
      refresh: (_ctx, _state, volumes: readonly VolumeFiles[]) => running.files?.refresh(volumes),
      setThreadPaused(ctx, _, { address, isPaused }: Parameters<ModuleProtocol['setThreadPaused']>[0]) {
        const later = (ctx as unknown as { defer(): Later<unknown> }).defer()
        // The call fails only while the cluster stops.
        services.directory.setChildPaused(address, isPaused).then(
          () => post('threadChanged', { later }),
          () => undefined
        )
        return later
      },
      threadChanged: (ctx, _, { later }: Parameters<Notices['threadChanged']>[0]) => ctx.answer(later, undefined),
      loaded(ctx, _, { error }: { readonly error?: string }) {
        if (error !== undefined) running.close()
        if (waiting !== undefined) ctx.answer(waiting, error === undefined ? undefined : refuse('invalid', error))
      },
      wrote: (ctx, _, output: Parameters<Notices['wrote']>[0]) => ctx.tell(to, 'moduleOutput', output),
      ended(ctx, _, exit: Parameters<Notices['ended']>[0]) {
        running.close()
        ctx.tell(to, 'moduleExit', exit)
      },
      bound: (ctx, _, moved: Parameters<Notices['bound']>[0]) => ctx.tell(to, 'modulePortMoved', moved)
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
  readonly #tell: Tell
  readonly #servers: ModuleServers
  readonly #abort = new AbortController()
  #listens: ModuleListens | undefined

  constructor(services: PortServices, tell: Tell) {
    this.#network = new Network(services)
    this.#tell = tell
    this.#servers = new ModuleServers(this.#network.addresses, moved => tell('bound', moved))
  }

  async play(run: ModuleRun): Promise<void> {
    const listens = this.#surround(run)
    const main = await this.#load(run, listens)
    if (typeof main === 'string') return this.#tell('loaded', { error: main })
    try {
      const ending = (async () => main(this.#containerOf(run)))()
      ending.catch(() => undefined) // The promise is awaited below. This only prevents an unhandled rejection until then.
      await Promise.all([this.#servers.opened(), listens.opened()])
      this.#tell('loaded', {})
      const code = await ending
      this.#tell('ended', { code: typeof code === 'number' && Number.isInteger(code) ? code & 255 : 0 })
    } catch (error) {
      this.#tell('ended', { code: 1, detail: error instanceof Error ? (error.stack ?? error.message) : String(error) })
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
    this.#listens?.close()
  }

  /** Makes this thread look like the container. */
  #surround({ resolvConf, pod, env }: ModuleRun): ModuleListens {
    const find = findIn(this.#network, readResolvConf(resolvConf), pod.ip)
    routeDials(this.#network, pod.ip, find)
    routeLookups(find)
    reportBypasses(this.#network, pod.ip)
    Object.assign(process.env, env)
    const toLog = (stream: 'stdout' | 'stderr'): Writable =>
      new Writable({ decodeStrings: false, write: (text, _, done) => done(void this.#tell('wrote', { stream, text })) })
    globalThis.console = new Console(toLog('stdout'), toLog('stderr'))
    this.#listens = new ModuleListens(this.#network.addresses, pod.ip, moved => this.#tell('bound', moved))
    return this.#listens
  }

  /**
   * Imports the module and returns its main function, or an error message. Mounts are set up first, because it may read
   * files while it loads. A module that only opens a server runs until it is stopped.
   */
  async #load({ url, mounts, volumes }: ModuleRun, listens: ModuleListens): Promise<Main | string> {
    const { signal } = this.#abort
    try {
      this.files = new ModuleFiles(mounts, volumes, scratchIn(this.#network.services.dataDir))
      const main = ((await import(url)) as { default?: unknown }).default
      if (typeof main === 'function') return main as Main
      if (!listens.hasAsked) return 'its default export is not a function'
      return async () => (signal.aborted || (await once(signal, 'abort'))) && terminatedCode
    } catch (error) {
      return error instanceof Error ? error.message : String(error)
    }
  }

  #containerOf({ args, env, pod, image }: ModuleRun): object {
    const line =
      (stream: 'stdout' | 'stderr') =>
      (...words: unknown[]) =>
        this.#tell('wrote', { stream, text: `${words.map(String).join(' ')}\n` })
    const http = (port: number, serve: Serve) => this.#servers.listen(pod.ip, port, serve)
    return { args, env, pod, image, signal: this.#abort.signal, log: line('stdout'), error: line('stderr'), http }
  }
}
