// module: the real implementation: a user's JS module, called in this thread. See lib/containers/module/protocol.ts for what it is given.

import { readResolvConf } from '../../../io/dns/index.js'
import { Network } from '../../../io/network/index.js'
import type { VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { type AnyActor, type Context, type Later, type PortFactory, type Ref, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type PortServices, scratchIn } from '../../../runtime/threads/index.js'
import type { ModuleOwner, ModuleProtocol, ModuleRun } from '../index.js'
import { routeDials } from './dials.js'
import { ModuleFiles } from './files.js'
import { findIn, routeLookups } from './names.js'
import { ModuleServers, routeListens, type Serve } from './servers.js'

type Main = (container: object) => unknown

interface Notices {
  loaded(outcome: { readonly error?: string }): void
  wrote(output: { readonly stream: 'stdout' | 'stderr'; readonly text: string }): void
  ended(exit: { readonly code: number; readonly detail?: string }): void
  bound(port: Parameters<ModuleOwner['modulePortMoved']>[0]): void
}

export const module =
  (services: PortServices): PortFactory =>
  (owner, post) => {
    const to = owner as Ref<ModuleOwner>
    const abort = new AbortController()
    const network = new Network(services)
    const servers = new ModuleServers(network.addresses, moved => tell('bound', moved))
    const tell = <K extends keyof Notices & string>(type: K, body: Parameters<Notices[K]>[0]): void => post(type, body)
    let waiting: Later<unknown> | undefined
    let files: ModuleFiles | undefined
    async function play(run: ModuleRun): Promise<void> {
      const find = findIn(network, readResolvConf(run.resolvConf), run.pod.ip)
      routeDials(network, run.pod.ip, find)
      routeLookups(find)
      routeListens(network.addresses)
      Object.assign(process.env, run.env)
      const main = await mainOf(run.url, () => (files = new ModuleFiles(run.mounts, run.volumes, scratchIn(services.dataDir))))
      if (typeof main === 'string') return tell('loaded', { error: main })
      try {
        const ending = (async () => main(containerOf(run)))()
        ending.catch(() => undefined) // Awaited below.
        await servers.opened()
        tell('loaded', {})
        const code = await ending
        tell('ended', { code: typeof code === 'number' && Number.isInteger(code) ? code & 255 : 0 })
      } catch (error) {
        tell('ended', { code: 1, detail: error instanceof Error ? (error.stack ?? error.message) : String(error) })
      }
    }

    const containerOf = ({ args, env, pod, image }: ModuleRun): object => ({
      args,
      env,
      pod,
      image,
      signal: abort.signal,
      log: (...words: unknown[]) => tell('wrote', { stream: 'stdout', text: `${words.map(String).join(' ')}\n` }),
      error: (...words: unknown[]) => tell('wrote', { stream: 'stderr', text: `${words.map(String).join(' ')}\n` }),
      http: (port: number, serve: Serve) => servers.listen(pod.ip, port, serve)
    })

    const on: Record<keyof ModuleProtocol | keyof Notices, (ctx: Context<Notices>, state: undefined, body: never) => unknown> = {
      run(ctx, _, run: ModuleRun): Refusal | undefined {
        if (waiting !== undefined) return refuse('exists', 'the module runs')
        waiting = (ctx as unknown as { defer(): Later<unknown> }).defer()
        void play(run)
        return undefined
      },
      signal(_ctx, _state, { name }: { readonly name: string }) {
        abort.abort(name)
        if (name === 'SIGKILL') servers.close()
      },
      refresh: (_ctx, _state, volumes: readonly VolumeFiles[]) => files?.refresh(volumes),
      loaded(ctx, _, { error }: { readonly error?: string }) {
        if (waiting !== undefined) ctx.answer(waiting, error === undefined ? undefined : refuse('invalid', error))
      },
      wrote: (ctx, _, output: Parameters<Notices['wrote']>[0]) => ctx.tell(to, 'moduleOutput', output),
      ended(ctx, _, exit: Parameters<Notices['ended']>[0]) {
        servers.close()
        files?.remove()
        ctx.tell(to, 'moduleExit', exit)
      },
      bound: (ctx, _, moved: Parameters<Notices['bound']>[0]) => ctx.tell(to, 'modulePortMoved', moved)
    }
    const stopping = (): void => {
      abort.abort('SIGKILL')
      servers.close()
      files?.remove()
    }
    return { name: 'module', init: () => undefined, on: on as unknown as AnyActor['on'], stopping }
  }

/** Or why there is none. `mount` comes first, since a module may read files while it loads. */
async function mainOf(url: string, mount: () => unknown): Promise<Main | string> {
  try {
    mount()
    const main = ((await import(url)) as { default?: unknown }).default
    return typeof main === 'function' ? (main as Main) : 'its default export is no function'
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}
