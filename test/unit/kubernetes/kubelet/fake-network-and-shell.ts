// Fake ports for a simulated node: a loopback network of HTTP servers, and a shell with a few commands.

import type {
  ShellOwner,
  ShellProtocol,
  ShellRun,
  ShellSignal,
  ShellVolume
} from '../../../../lib/containers/shell/index.js'
import type { GrpcHealthProtocol, GrpcHealthResponse } from '../../../../lib/io/grpc-health/index.js'
import type { HttpListenOptions, HttpOwner, HttpProtocol, HttpResponse } from '../../../../lib/io/http/index.js'
import type { FetchRequest, FetchResponse } from '../../../../lib/io/sockets/index.js'
import { candidateHostPorts } from '../../../../lib/io/sockets/index.js'
import {
  type Actor,
  type AnyActor,
  ask,
  type Context,
  type DeferredReply,
  type Flow,
  type Ref,
  reject,
  sleep
} from '../../../../lib/runtime/actor/index.js'
import type { SimPortFactory } from '../../../../lib/runtime/sim/index.js'

interface Loopback {
  readonly servers: Map<string, string> // Maps `address:port` to the HTTP port actor that listens there.
  readonly moved: Map<string, number>
  /** The responses of servers outside containers, keyed by `host:port/path`, or by `:port/path` for any host. */
  readonly pages: Map<string, FetchResponse>
  readonly health: Map<number, GrpcHealthResponse> // The gRPC health response for each port, on any address.
}

interface InjectProtocol {
  inject(request: FetchRequest): HttpResponse
}

const decoder = new TextDecoder()
const encoder = new TextEncoder()

/** Creates a separate network on each call. Listening on a TCP port from 1 to `privilegedMax` fails with EACCES. */
export function simulatedPorts(privilegedMax = 0): {
  readonly ports: Record<string, SimPortFactory>
  readonly loopback: Loopback
} {
  const loopback: Loopback = { servers: new Map(), moved: new Map(), pages: new Map(), health: new Map() }
  const volumes = new Map<string, Map<string, string>>()
  const ports: Record<string, SimPortFactory> = {
    http: owner => httpActor(owner, loopback, privilegedMax),
    sockets: () => socketsActor(loopback, privilegedMax),
    'grpc-health': () => healthActor(loopback),
    shell: owner => shellActor(owner, volumes)
  }
  return { ports, loopback }
}

function httpActor(owner: string, { servers }: Loopback, privilegedMax: number): AnyActor {
  const to = owner as Ref<HttpOwner>
  const pending = new Map<number, DeferredReply<HttpResponse>>()
  const ownAddresses: string[] = []
  let last = 0
  const actor: Actor<Pick<HttpProtocol, 'listen' | 'closeListener' | 'respond'> & InjectProtocol, void, null> = {
    name: 'http',
    init: () => null,
    on: {
      listen(ctx, _state, { address, port }: HttpListenOptions) {
        const at = `${address}:${port === 0 ? 40_000 : port}`
        if (port > 0 && port <= privilegedMax) return reject('EACCES', 'permission denied')
        if (servers.has(at)) return reject('EADDRINUSE', 'address already in use')
        servers.set(at, ctx.self)
        ownAddresses.push(at)
        return { port: Number(at.split(':')[1]) }
      },
      closeListener: (_ctx, _state, { address, port }) => void servers.delete(`${address}:${port}`),
      respond(ctx, _state, response) {
        const deferred = pending.get(response.id)
        pending.delete(response.id)
        if (deferred !== undefined) ctx.reply(deferred, response)
      },
      inject(ctx, _state, { method, path, headers, from = '127.0.0.1', address }) {
        const id = ++last
        const deferred = ctx.defer()
        pending.set(id, deferred)
        ctx.tell(to, 'httpRequest', {
          id,
          method,
          path,
          headers,
          body: new Uint8Array(0),
          client: null,
          remoteAddress: from,
          localAddress: address
        })
        return deferred
      }
    },
    stopping() {
      for (const at of ownAddresses) servers.delete(at)
    }
  }
  return actor as unknown as AnyActor
}

function healthActor({ health }: Loopback): AnyActor {
  const actor: Actor<GrpcHealthProtocol, void, null> = {
    name: 'grpc-health',
    init: () => null,
    on: { check: (_ctx, _state, { port }) => health.get(port) ?? reject('unreachable', 'connection refused') }
  }
  return actor as unknown as AnyActor
}

function socketsActor({ servers, moved, pages }: Loopback, privilegedMax: number): AnyActor {
  const find = (address: string, port: number): string | undefined =>
    servers.get(`${address}:${moved.get(`${address}:${port}`) ?? port}`)
  const on = {
    listen: (_ctx: unknown, _state: unknown, at: { address: string; port: number }) => ({ ...at, moved: false }),
    reserve(_ctx: unknown, _state: unknown, { address, port }: { address: string; port: number }) {
      const at = candidateHostPorts(port, false).find(candidate => candidate > privilegedMax) ?? port
      if (servers.has(`${address}:${at}`)) return reject('EADDRINUSE', 'address already in use')
      moved.set(`${address}:${port}`, at)
      return { address, port: at, moved: at !== port }
    },
    moved: (_ctx: unknown, _state: unknown, { from }: { from: { address: string; port: number } }) =>
      void moved.delete(`${from.address}:${from.port}`),
    place: () => undefined,
    assign: () => undefined,
    dial: (_ctx: unknown, _state: unknown, { address, port }: { address: string; port: number }) =>
      find(address, port) === undefined ? reject('ECONNREFUSED', 'connection refused') : undefined,
    *fetch(_ctx: unknown, _state: unknown, request: FetchRequest): Flow<unknown> {
      const at = `:${request.port}${request.path}`
      const page = pages.get(request.address + at) ?? pages.get(at)
      if (page !== undefined) return page
      const server = find(request.address, request.port) as Ref<InjectProtocol> | undefined
      if (server === undefined) return reject('ECONNREFUSED', 'connection refused')
      const outcome = yield* ask(server, request.timeoutMs, 'inject', request)
      return outcome.ok ? outcome.value : reject('ETIMEDOUT', 'no answer')
    }
  }
  return { name: 'sockets', init: () => null, on } as unknown as AnyActor
}

interface Run {
  readonly run: ShellRun
  trap: boolean
  isFinished: boolean
  terminationMessage: string
}

const signalNumbers: Partial<Record<ShellSignal, number>> = { SIGTERM: 15, SIGKILL: 9, SIGINT: 2, SIGQUIT: 3 }

/**
 * Supports `echo text`, `sleep seconds`, `exit code`, `cat path`, `env NAME`, `write path text`, `trap` (ignore
 * SIGTERM), `true` and `false`.
 */
function shellActor(owner: string, volumes: Map<string, Map<string, string>>): AnyActor {
  const to = owner as Ref<ShellOwner>
  const runs = new Map<number, Run>()
  type ShellContext = Context<unknown>

  const file = (run: ShellRun, path: string): { files: Map<string, string>; name: string } | undefined => {
    const mount = (run.mounts ?? []).find(candidate => path.startsWith(`${candidate.path}/`))
    const files = mount && volumes.get(mount.volume)
    return mount && files && { files, name: path.slice(mount.path.length + 1) }
  }

  function* perform(run: ShellRun, line: string, out: (text: string) => void, state?: Run): Flow<number> {
    const [command = '', ...args] = line.trim().split(/\s+/)
    switch (command) {
      case 'echo':
        out(`${args.join(' ')}\n`)
        return 0
      case 'sleep':
        yield* sleep('cluster', Number(args[0]) * 1000)
        return 0
      case 'cat': {
        const at = file(run, args[0] ?? '')
        const text = at?.files.get(at.name)
        out(text ?? `cat: ${args[0]}: No such file or directory\n`)
        return text === undefined ? 1 : 0
      }
      case 'write':
        if (state !== undefined && args[0] === run.lastWordsPath) state.terminationMessage = args.slice(1).join(' ')
        else file(run, args[0] ?? '')?.files.set((args[0] ?? '').split('/').at(-1) ?? '', args.slice(1).join(' '))
        return 0
      case 'env':
        out(`${run.env[args[0] ?? ''] ?? ''}\n`)
        return 0
      case 'trap':
        if (state !== undefined) state.trap = true
        return 0
      case 'exit':
        return -1 - Number(args[0] ?? 0)
      case 'true':
        return 0
      default:
        return 1
    }
  }

  function* script(ctx: ShellContext, state: Run, id: number): Flow<void> {
    const { argv } = state.run
    const lines = argv[1] === '-c' ? (argv[2] ?? '').split(';') : [argv.join(' ')]
    let code = 0
    for (const line of lines) {
      code = yield* perform(
        state.run,
        line,
        text => ctx.tell(to, 'shellOutput', { id, stream: 'stdout', bytes: encoder.encode(text) }),
        state
      )
      if (state.isFinished) return
      if (code < 0) break
    }
    end(ctx, state, id, code < 0 ? -1 - code : code)
  }

  const end = (ctx: ShellContext, state: Run, id: number, code: number, signal?: ShellSignal): void => {
    if (state.isFinished) return
    state.isFinished = true
    runs.delete(id)
    const terminationMessage = encoder.encode(state.terminationMessage)
    ctx.tell(to, 'shellExit', { id, code, lastWords: terminationMessage, ...(signal === undefined ? {} : { signal }) })
  }

  const actor: Actor<Pick<ShellProtocol, 'volume' | 'removeVolume' | 'run' | 'exec' | 'signal'>, void, null> = {
    name: 'shell',
    init: () => null,
    on: {
      removeVolume: (_ctx, _state, { name }) => void volumes.delete(name),
      volume(_ctx, _state, { name, files, ifAbsent = false }: ShellVolume) {
        if (ifAbsent && volumes.has(name)) return
        const texts = Object.entries(files).map(
          ([at, value]) => [at, typeof value === 'string' ? value : decoder.decode(value)] as const
        )
        volumes.set(name, new Map(texts))
      },
      run(ctx, _state, run) {
        if (!['sh', 'sleep', 'echo', 'bash', 'true', 'false'].includes(run.argv[0] ?? ''))
          return reject('not found', `${run.argv[0]}: not found`)
        const missing = (run.mounts ?? []).find(({ volume }) => !volumes.has(volume))
        if (missing !== undefined) return reject('not found', `no volume ${missing.volume}`)
        const state = { run, trap: false, isFinished: false, terminationMessage: '' }
        runs.set(run.id, state)
        ctx.run(script(ctx as ShellContext, state, run.id))
        return undefined
      },
      *exec(_ctx, _state, { id, argv }) {
        const state = runs.get(id)
        if (state === undefined) return reject('not found', `no run ${id}`)
        let output = ''
        const line = argv[1] === '-c' ? (argv[2] ?? '') : argv.join(' ')
        const code = yield* perform(state.run, line, text => (output += text))
        return { code, stdout: encoder.encode(output), stderr: new Uint8Array(0), timedOut: false }
      },
      signal(ctx, _state, { id, signal }) {
        const state = runs.get(id)
        if (state === undefined) return false
        if (!state.trap || signal === 'SIGKILL')
          end(ctx as ShellContext, state, id, 128 + (signalNumbers[signal] ?? 0), signal)
        return true
      }
    }
  }
  return actor as unknown as AnyActor
}
