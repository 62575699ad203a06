// container: one run of one container: a program of a stand-in image, its log, its listeners, its end.
//
// It knows what it is and tells who asks; it outlives its kubelet, and stays, exited, as the keeper of its log until it is removed.
// Guarantee: `containerExited` is told once; nothing is written to the log after it.

import { argvOf, type Image, imageOf, type ModuleImage, runningOf, type Usage } from '../lib/containers/images/index.js'
import { type ModuleOwner, modulePort } from '../lib/containers/module/index.js'
import { type ShellFiles, type ShellOwner, shellPort } from '../lib/containers/shell/index.js'
import {
  attachToLog,
  ContainerClient,
  type ContainerEvents,
  ContainerPorts,
  ContainerPrograms,
  type ContainerProtocol,
  ContainerShell,
  type ContainersProtocol,
  containerReport,
  containerSecrets,
  LogBuffer,
  LogStream,
  mainRun,
  type Neighbour,
  ownFiles,
  type Surroundings,
  setVolumes,
  shellVolume,
  signalNumbers,
  signalOf,
  type Told,
  WorkMeter,
  withMessage
} from '../lib/containers/stand-in/index.js'
import { cryptoPort } from '../lib/io/crypto/index.js'
import { type GrpcOwner, grpcPort } from '../lib/io/grpc/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { type SocketsHearer, type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import {
  allowed,
  type ContainerConfig,
  type ContainerExit,
  type ContainerReport,
  type SignalName,
  type TalkEnd
} from '../lib/kubernetes/kubelet/index.js'
import {
  type Actor,
  ask,
  type Context,
  type Flow,
  type Later,
  machineOf,
  passOn,
  type Ref,
  refuse,
  sleep
} from '../lib/runtime/actor/index.js'
import type { KubeProxyProtocol } from './kube-proxy.js'

export interface ContainerArgs {
  readonly config: ContainerConfig
  readonly modules: readonly ModuleImage[]
  readonly containers: Ref<ContainersProtocol>
  readonly kubelet: Ref<ContainerEvents>
  readonly hasOwnThread?: boolean
}

type Protocol = ContainerProtocol & HttpOwner & GrpcOwner & SocketsOwner & SocketsHearer & ShellOwner & ModuleOwner

interface ContainerState {
  readonly args: ContainerArgs
  readonly image: Image
  readonly log: LogBuffer
  readonly files: ShellFiles // The image's, and what its kubelet adds.
  readonly shell: ContainerShell
  readonly ports: ContainerPorts
  readonly notes: string[]
  readonly work: WorkMeter
  readers: LogStream[]
  waiting: Later<ContainerReport>[] // Who asked whether it has started.
  readonly programs: ContainerPrograms
  phase: 'starting' | 'running' | 'exited'
  moduleRuns: boolean
  usage: Usage | undefined
  startedAtMs: number
  exit: ContainerExit | undefined
}

type ContainerContext = Context<Protocol>

const requestCpuMs = 1
const shellTimeoutMs = 20_000
const ignored = (): void => undefined // Health checks are calls of one message.
const resolveTimeoutMs = 2_000 // Below what the shell waits for an answer.

export const container: Actor<Protocol, ContainerArgs, ContainerState> = {
  name: 'container',
  ports: [httpPort, grpcPort, socketsPort, shellPort, modulePort, cryptoPort],
  init(ctx, args) {
    const image = imageOf(args.config.image, args.modules)
    const { config } = args
    const files = { ...image.files?.(config), ...ownFiles(config) }
    const refs = { http: ctx.port(httpPort), grpc: ctx.port(grpcPort), sockets: ctx.port(socketsPort), shell: ctx.port(shellPort) }
    const shell = new ContainerShell(refs.shell, files, config.mounts, (argv, id) => startShell(ctx, state, argv, id))
    const listeners = new ContainerPorts(ctx, refs, config.pod.ip, config.name, () => show(ctx, state))
    const surroundings: Surroundings = {
      config,
      ports: listeners,
      shell,
      client: new ContainerClient(refs.sockets, config.pod.ip, config.resolvConf, name => lookup(ctx, name)),
      nowMs: () => ctx.clusterMs,
      write: (stream, text) => write(ctx, state, stream, text),
      run: flow => void ctx.run(flow),
      uses: usage => {
        state.usage = allowed(usage, config.limits)
        if (state.usage === undefined) finish(ctx, state, { atMs: ctx.clusterMs, exitCode: 137, reason: 'OOMKilled' })
      },
      ...containerSecrets(ctx.port(cryptoPort), config.pod),
      signal: signal => stopped(ctx, state, signal as SignalName)
    }
    const state: ContainerState = {
      args,
      image,
      log: new LogBuffer(),
      files,
      shell,
      ports: listeners,
      programs: new ContainerPrograms(ctx, refs, image, surroundings),
      notes: [],
      work: new WorkMeter(),
      readers: [],
      waiting: [],
      phase: 'starting',
      moduleRuns: false,
      usage: undefined,
      startedAtMs: ctx.clusterMs,
      exit: undefined
    }
    show(ctx, state)
    ctx.run(begin(ctx, state))
    return state
  },
  on: {
    started(ctx, state) {
      if (state.phase !== 'starting') return reportOf(state)
      const later = ctx.defer()
      state.waiting.push(later)
      return later
    },
    stop: (ctx, state, { signal }) => stopped(ctx, state, signal ?? signalOf(state.args.config.stopSignal ?? state.image.stopSignal)),
    *exec(_ctx, { phase, args, shell }, command) {
      if (phase !== 'running') return refuse('not running', `container ${args.config.name} is not running`)
      const outcome = yield* shell.exec(command)
      return outcome.ok ? outcome.value : passOn(outcome.error)
    },
    *converse(ctx, state, talk) {
      if (state.phase !== 'running') return refuse('not running', `container ${state.args.config.name} is not running`)
      if (talk.argv === undefined && !state.shell.mainRuns) {
        const sink = ctx.stream()
        yield* attachToLog(ctx.self, talk)
        sink.push({ code: 0 })
        return
      }
      const opened = yield* state.shell.converse(talk)
      if (!opened.ok) return passOn(opened.error)
      const sink = ctx.stream()
      try {
        const batch = yield* opened.value.next()
        if (batch.kind === 'failed') return passOn(batch.error)
        if (batch.kind === 'items') sink.push(batch.items[0] as TalkEnd)
      } finally {
        opened.value.close()
      }
    },
    refresh(ctx, { moduleRuns, programs, shell }, volumes) {
      if (moduleRuns) ctx.tell(ctx.port(modulePort), 'refresh', volumes)
      if (shell.runs.length > 0) for (const volume of volumes) ctx.tell(ctx.port(shellPort), 'volume', shellVolume(volume, true))
      programs.refreshed()
    },
    logs(ctx, state, options) {
      const reader = new LogStream(ctx.stream(), state.log, options, ctx.clusterMs)
      if (reader.pump(state.phase === 'exited')) state.readers.push(reader)
      return reader.sink
    },
    *work(ctx, { work, usage, shell, log }) {
      const written = { rootBytes: yield* shell.written(), logBytes: log.diskBytes }
      const { milliCpu = 0, memoryBytes = 0 } = usage ?? {}
      return { cpuCores: milliCpu / 1000 + work.cores(ctx.clusterMs), memoryBytes, ...(usage && { isWhole: true }), written }
    },
    httpRequest(ctx, state, request) {
      state.work.add(state.image.requestCpuMs ?? requestCpuMs, ctx.clusterMs)
      state.programs.http(request, state.phase === 'running')
    },
    httpClosed: () => undefined,
    httpStalled: (ctx, _state, { id }) => ctx.tell(ctx.port(httpPort), 'abort', { ids: [id] }),
    connection: (_ctx, { ports }, { transport, listener }) => ({ endpoints: ports.behind(transport, listener) }),
    heard: (_ctx, { programs }, piece) => programs.heard(piece),
    grpcCall: (_ctx, { programs }, call) => programs.grpc(call),
    grpcMessage: ignored,
    grpcHalfClosed: ignored,
    grpcClosed: ignored,
    grpcStalled: ignored,
    grpcDrained: ignored,
    shellOutput(ctx, state, { id, stream, bytes }) {
      if (id === mainRun) write(ctx, state, stream, bytes)
    },
    shellExit(ctx, state, { id, code, signal, isOutOfMemory, lastWords }) {
      state.shell.ended(id)
      if (id !== mainRun) return
      const exit = { atMs: ctx.clusterMs, exitCode: code, ...(signal === undefined ? {} : { signal: signalNumbers[signal] }) }
      finish(ctx, state, isOutOfMemory === true ? { ...exit, reason: 'OOMKilled' } : exit, lastWords)
    },
    shellProgram: (_ctx, { programs }, call) => programs.call(call),
    shellProgramStopped: (_ctx, { programs }, call) => programs.stop(call),
    shellProgramSignal: (ctx, state, { signal }) => stopped(ctx, state, signal),
    *shellResolve(ctx, _state, { name, type }) {
      const answer = yield* ask(proxyOf(ctx), resolveTimeoutMs, 'question', { name, type })
      return answer.ok ? answer.value : refuse(answer.error.code, answer.error.detail)
    },
    shellNeighbours: (_ctx, { args }) => neighbours(args),
    *shellNeighbourSignal(_ctx, { args }, { pid, signal }) {
      return (yield* neighbours(args, { pid, signal })).length > 0
    },
    moduleOutput: (ctx, state, { stream, text }) => write(ctx, state, stream, text),
    moduleExit(ctx, state, { code, detail }) {
      state.moduleRuns = false
      if (detail !== undefined) write(ctx, state, 'stderr', `${detail}\n`)
      finish(ctx, state, { atMs: ctx.clusterMs, exitCode: code })
    },
    modulePortMoved: (_ctx, { ports }, { from, to }) => ports.movedTo(from, to)
  },
  sink(_ctx, state, sink, event) {
    const reader = state.readers.find(one => one.sink === sink)
    if (reader === undefined) return
    if (event === 'closed' || !reader.pump(state.phase === 'exited')) state.readers = state.readers.filter(one => one !== reader)
  },
  stopping(ctx, state) {
    finish(ctx, state, { atMs: ctx.clusterMs, exitCode: 137, signal: 9 })
  }
}

const reportOf = ({ args, image, ports, notes, ...state }: ContainerState): ContainerReport =>
  containerReport(args.config, argvOf(image, args.config.command, args.config.args), { ...state, notes, ports })

const proxyOf = (ctx: Pick<ContainerContext, 'self'>): Ref<KubeProxyProtocol> =>
  `${machineOf(ctx.self)}/kube-proxy` as Ref<KubeProxyProtocol>

function* neighbours({ config, containers }: ContainerArgs, told?: Told): Flow<readonly Neighbour[]> {
  const { sight } = config
  const found = sight && (yield* ask(containers, resolveTimeoutMs, 'neighbours', { config, sight, ...(told && { told }) }))
  return found?.ok ? found.value : []
}

function* lookup(ctx: ContainerContext, name: string): Flow<readonly string[]> {
  const answer = yield* ask(proxyOf(ctx), resolveTimeoutMs, 'resolve', { name })
  return answer.ok ? answer.value.addresses : []
}

// Beginning ------------------------------------------------------------------------------------------------

function* begin(ctx: ContainerContext, state: ContainerState): Flow<void> {
  const { config } = state.args
  const exit = (exitCode: number): void => finish(ctx, state, { atMs: ctx.clusterMs, exitCode })
  const program = yield* state.programs.begin(argvOf(state.image, config.command, config.args), exit)
  if (state.phase !== 'starting') return
  if (program.running.isDaemon) return exit(0) // Nobody is left whom the container could wait for.
  if (state.image.repositories.length === 0)
    state.notes.push(`Image "${config.image}" is not known here: container ${config.name} is simulated`)
  if (program.shell !== undefined && !(yield* startShell(ctx, state, program.shell, mainRun))) return
  if (program.module !== undefined && !(yield* startModule(ctx, state, program.module))) return
  for (const port of config.ports) yield* state.ports.expose(port)
  if (config.script !== undefined && state.image.repositories.length === 0) {
    const { afterMs, exitCode } = config.script
    if (afterMs > 0) ctx.run(exitLater(ctx, state, afterMs, exitCode))
    else finish(ctx, state, { atMs: ctx.clusterMs, exitCode })
  }
  if (state.phase !== 'starting') return
  state.phase = 'running'
  state.startedAtMs = ctx.clusterMs
  tellStarted(ctx, state)
}

function show(ctx: ContainerContext, { args, ports }: ContainerState): void {
  const { pod, name, attempt } = args.config
  const moved = ports.moved.length === 0 ? {} : { moved: ports.movedText }
  ctx.show({ pod: `${pod.namespace}/${pod.name}`, container: name, attempt, ...moved })
}

function* exitLater(ctx: ContainerContext, state: ContainerState, afterMs: number, exitCode: number): Flow<void> {
  yield* sleep('cluster', afterMs)
  finish(ctx, state, { atMs: ctx.clusterMs, exitCode })
}

function* startShell(ctx: ContainerContext, state: ContainerState, argv: readonly string[], id: number): Flow<boolean> {
  const { config, hasOwnThread = false } = state.args
  const mounted = yield* setVolumes(ctx.port(shellPort), config.volumes, hasOwnThread)
  const run = {
    id,
    argv,
    env: { ...state.image.env, ...config.env },
    cwd: config.cwd ?? state.image.cwd ?? '/',
    hostname: config.pod.hostname,
    ...(config.pod.ip === '' ? {} : { podIp: config.pod.ip }),
    files: state.files,
    mounts: config.mounts,
    readOnlyRoot: config.readOnlyRootFilesystem,
    readOnlyPaths: config.isPrivileged === true ? [] : ['/proc/sys'],
    lastWordsPath: config.terminationMessagePath,
    memoryBytesMax: config.limits?.memoryBytes ?? 0,
    ...config.runAs,
    programs: state.image.commands ?? [],
    seesOthers: config.sight !== undefined,
    ...(id !== mainRun && { standsFor: runningOf(argvOf(state.image, config.command, config.args)) }),
    ...(id === mainRun && { stdin: config.stdin === true, stdinOnce: config.stdinOnce === true, tty: config.tty === true })
  }
  if (state.phase === 'exited') return false
  if (id === mainRun) state.shell.mainRuns = true
  const started = mounted.ok ? yield* ask(ctx.port(shellPort), shellTimeoutMs, 'run', run) : mounted
  if (started.ok || id !== mainRun) return started.ok
  state.shell.mainRuns = false
  const message = `exec: ${JSON.stringify(argv[0])}: ${started.error.code === 'not found' ? 'executable file not found in $PATH' : started.error.detail}`
  // As containerd: a process that never began.
  finish(ctx, state, { atMs: ctx.clusterMs, exitCode: 128, reason: 'StartError', message: `failed to create containerd task: ${message}` })
  return false
}

function* startModule(ctx: ContainerContext, state: ContainerState, url: string): Flow<boolean> {
  const { config } = state.args
  const { image, env, pod, resolvConf } = config
  const args = argvOf(state.image, config.command, config.args).slice(1)
  state.moduleRuns = true
  const volumes = config.volumes.filter(({ kept }) => !kept)
  const mounts = config.mounts.filter(({ volume }) => volumes.some(({ name }) => name === volume))
  const run = { url, image, args, env, pod, mounts, volumes, resolvConf }
  const started = yield* ask(ctx.port(modulePort), shellTimeoutMs, 'run', run)
  if (started.ok) return true
  state.moduleRuns = false
  finish(ctx, state, { atMs: ctx.clusterMs, exitCode: 128, reason: 'StartError', message: `${url}: ${started.error.detail}` })
  return false
}

// Ending ---------------------------------------------------------------------------------------------------

function stopped(ctx: ContainerContext, state: ContainerState, signal: SignalName): void {
  if (state.phase === 'exited') return
  const number = signalNumbers[signal]
  const killed = { atMs: ctx.clusterMs, exitCode: 128 + number, signal: number }
  if (state.shell.mainRuns) {
    ctx.tell(ctx.port(shellPort), 'signal', { id: mainRun, signal: signal === 'SIGWINCH' ? 'SIGTERM' : signal })
  } else if (state.moduleRuns) {
    ctx.tell(ctx.port(modulePort), 'signal', { name: signal })
    if (signal === 'SIGKILL') finish(ctx, state, killed)
  } else if (signal === 'SIGKILL' || !state.programs.signal(signal)) finish(ctx, state, killed)
}

function finish(ctx: ContainerContext, state: ContainerState, exit: ContainerExit, lastWords?: Uint8Array): void {
  if (state.phase === 'exited') return
  state.log.finish(ctx.clusterMs)
  state.phase = 'exited'
  state.exit = withMessage(exit, state.args.config, lastWords, state.log)
  state.ports.close()
  for (const id of state.shell.runs) ctx.tell(ctx.port(shellPort), 'signal', { id, signal: 'SIGKILL' })
  pump(state)
  const report = reportOf(state)
  ctx.tell(state.args.containers, 'exited', report)
  ctx.tell(state.args.kubelet, 'containerExited', report)
  tellStarted(ctx, state)
}

function tellStarted(ctx: ContainerContext, state: ContainerState): void {
  for (const later of state.waiting.splice(0)) ctx.answer(later, reportOf(state))
}

// Log, exec ------------------------------------------------------------------------------------------------

function write(ctx: ContainerContext, state: ContainerState, stream: 'stdout' | 'stderr', text: string | Uint8Array): void {
  if (state.phase === 'exited') return
  state.log.append(stream, text, ctx.clusterMs)
  pump(state)
}

function pump(state: ContainerState): void {
  if (state.readers.length > 0) state.readers = state.readers.filter(reader => reader.pump(state.phase === 'exited'))
}
