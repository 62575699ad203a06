// The container actor is one run of one stand-in container. The `shim` actor spawns it. It handles the kubelet's
// requests, and events from the ports that provide its network, shell, module or host program.
//
// The logic is in lib/containers/stand-in/container.ts.

import { type ProgramOwner, programPort } from '../lib/containers/host-program/index.js'
import { type ModuleOwner, modulePort } from '../lib/containers/js-module/index.js'
import { podDiskPort } from '../lib/containers/runtime/index.js'
import { type ShellOwner, shellPort } from '../lib/containers/shell/index.js'
import {
  attachToLog,
  type ContainerArgs,
  type ContainerProtocol,
  mainRunId,
  type ProcessSignal,
  StandInContainer,
  type VisibleProcess
} from '../lib/containers/stand-in/index.js'
import { cryptoPort } from '../lib/io/crypto/index.js'
import { type GrpcOwner, grpcPort } from '../lib/io/grpc/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { type SocketDataHandler, type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import type { SessionResult } from '../lib/kubernetes/kubelet/index.js'
import {
  type Actor,
  ask,
  type Flow,
  open,
  propagateFailure,
  type Rejection,
  reject
} from '../lib/runtime/actor/index.js'

type Protocol = ContainerProtocol &
  HttpOwner &
  GrpcOwner &
  SocketsOwner &
  SocketDataHandler &
  ShellOwner &
  ModuleOwner &
  ProgramOwner

/** A stand-in's only gRPC calls are unary health checks, so it does not need the events of streaming calls. */
const ignoreStreamEvent = (): void => undefined
const replyGraceMs = 1_000
const sessionTimeoutMs = 20_000
/** This must be shorter than the time for which the shell waits for this actor's reply. */
const processListTimeoutMs = 2_000

export const container: Actor<Protocol, ContainerArgs, StandInContainer> = {
  name: 'container',
  ports: [httpPort, grpcPort, socketsPort, shellPort, modulePort, programPort, cryptoPort, podDiskPort],
  init: (ctx, args) => new StandInContainer(ctx, args),
  on: {
    // Requests from the kubelet and the shim.
    started: (ctx, state) => state.waitForStart(() => ctx.defer()),
    stop: (_ctx, state, { signal }) => state.stop(signal),
    crash: (_ctx, state, { exitCode }) => state.crash(exitCode),
    setPaused: (_ctx, state, { isPaused }) => state.setPaused(isPaused),
    *exec(_ctx, state, command) {
      if (!state.isRunning) return notRunning(state)
      const host = state.hostProgram?.execPort
      const outcome = yield* host === undefined
        ? state.shell.exec(command)
        : ask(host, command.timeoutMs + replyGraceMs, 'exec', command)
      return outcome.ok ? outcome.value : propagateFailure(outcome.error)
    },
    *converse(ctx, state, session) {
      if (!state.isRunning) return notRunning(state)
      if (session.argv === undefined && !state.shell.isMainRunning) {
        const sink = ctx.stream()
        yield* attachToLog(ctx.self, session)
        sink.push({ code: 0 })
        return
      }
      const host = state.hostProgram?.execPort
      const opened = yield* host === undefined
        ? state.shell.openSession(session)
        : open(host, sessionTimeoutMs, 'converse', session)
      if (!opened.ok) return propagateFailure(opened.error)
      const sink = ctx.stream()
      try {
        const batch = yield* opened.value.next()
        if (batch.kind === 'failed') return propagateFailure(batch.error)
        if (batch.kind === 'items') sink.push(batch.items[0] as SessionResult)
      } finally {
        opened.value.close()
      }
    },
    refresh: (_ctx, state, volumes) => state.refresh(volumes),
    logs(ctx, state, options) {
      const sink = ctx.stream()
      state.addLogReader(sink, options)
      return sink
    },
    work: (_ctx, state) => state.measureUsage(),

    // Network traffic to the container.
    httpRequest: (_ctx, state, request) => state.handleHttp(request),
    httpClosed: (_ctx, { requests }, { id }) => requests.cancel(id),
    httpStalled: (ctx, _state, { id }) => ctx.tell(ctx.port(httpPort), 'abort', { ids: [id] }),
    connection: (_ctx, { ports }, { transport, listener }) => ({
      endpoints: ports.hostPortBackends(transport, listener)
    }),
    heard: (ctx, state, chunk) => state.handleSocketData(chunk, () => ctx.defer()),
    grpcCall: (_ctx, state, call) => state.handleGrpc(call),
    grpcMessage: ignoreStreamEvent,
    grpcHalfClosed: ignoreStreamEvent,
    grpcClosed: ignoreStreamEvent,
    grpcStalled: ignoreStreamEvent,
    grpcDrained: ignoreStreamEvent,

    // Messages from the shell, host program or module that the container runs.
    shellOutput(_ctx, state, { id, stream, bytes }) {
      if (id === mainRunId) state.write(stream, bytes)
    },
    shellExit: (_ctx, state, exit) => state.shellExited(exit),
    shellProgram: (_ctx, { programs }, call) => programs.call(call),
    shellProgramStopped: (_ctx, { programs }, call) => programs.stop(call),
    shellProgramSignal: (_ctx, state, { signal }) => state.stop(signal),
    *shellResolve(_ctx, { client }, query) {
      return (yield* client.resolver.lookup(query)) ?? reject('timeout', 'no name server responds')
    },
    shellNeighbours: (_ctx, { args }) => queryVisibleProcesses(args),
    *shellNeighbourSignal(_ctx, { args }, { pid, signal }) {
      return (yield* queryVisibleProcesses(args, { pid, signal })).length > 0
    },
    programOutput: (_ctx, state, { stream, bytes }) => state.write(stream, bytes),
    programExit: (_ctx, state, { code, lastWords, ...signal }) =>
      state.finish({ exitCode: code, ...signal }, lastWords),
    programResolve: (_ctx, { client }, { name }) => client.resolve(name),
    moduleOutput: (_ctx, state, { stream, text }) => state.write(stream, text),
    moduleExit: (_ctx, state, { code, detail }) => state.moduleExited(code, detail),
    modulePortMoved: (_ctx, { ports }, { from, to }) => ports.recordMove(from, to)
  },
  settled: (_ctx, { logWriter }) => logWriter.flush(),
  sink: (_ctx, state, sink, event) => state.handleLogReaderEvent(sink, event === 'closed'),
  stopping: (_ctx, state) => state.finish({ exitCode: 137, signal: 9 })
}

const notRunning = ({ args }: StandInContainer): Rejection =>
  reject('not running', `container ${args.config.name} is not running`)

/**
 * Asks the shim which processes of other containers this container can see. With `signal`, the shim signals the
 * process with that pid, and returns only that process.
 */
function* queryVisibleProcesses(
  { config, shim }: ContainerArgs,
  signal?: ProcessSignal
): Flow<readonly VisibleProcess[]> {
  const { sight } = config
  const reply =
    sight && (yield* ask(shim, processListTimeoutMs, 'neighbours', { config, sight, ...(signal && { told: signal }) }))
  return reply?.ok ? reply.value : []
}
