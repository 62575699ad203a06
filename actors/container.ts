// container: one run of one stand-in container (`StandInContainer`). It takes the messages of its kubelet and of its ports.

import { type ModuleOwner, modulePort } from '../lib/containers/module/index.js'
import { type ProgramOwner, programPort } from '../lib/containers/program/index.js'
import { podDiskPort } from '../lib/containers/runtime/index.js'
import { type ShellOwner, shellPort } from '../lib/containers/shell/index.js'
import {
  attachToLog,
  type ContainerArgs,
  type ContainerProtocol,
  mainRun,
  type Neighbour,
  StandInContainer,
  type Told
} from '../lib/containers/stand-in/index.js'
import { cryptoPort } from '../lib/io/crypto/index.js'
import { type GrpcOwner, grpcPort } from '../lib/io/grpc/index.js'
import { type HttpOwner, httpPort } from '../lib/io/http/index.js'
import { type SocketsHearer, type SocketsOwner, socketsPort } from '../lib/io/sockets/index.js'
import type { TalkEnd } from '../lib/kubernetes/kubelet/index.js'
import { type Actor, ask, type Flow, open, passOn, type Refusal, refuse } from '../lib/runtime/actor/index.js'

type Protocol = ContainerProtocol & HttpOwner & GrpcOwner & SocketsOwner & SocketsHearer & ShellOwner & ModuleOwner & ProgramOwner

const ignored = (): void => undefined // Health checks are calls of one message.
const answerGraceMs = 1_000
const talkTimeoutMs = 20_000
const neighboursTimeoutMs = 2_000 // Below what the shell waits for an answer.

export const container: Actor<Protocol, ContainerArgs, StandInContainer> = {
  name: 'container',
  ports: [httpPort, grpcPort, socketsPort, shellPort, modulePort, programPort, cryptoPort, podDiskPort],
  init: (ctx, args) => new StandInContainer(ctx, args),
  on: {
    started: (ctx, state) => state.started(() => ctx.defer()),
    stop: (_ctx, state, { signal }) => state.stop(signal),
    crash: (_ctx, state, { exitCode }) => state.crash(exitCode),
    setPaused: (_ctx, state, { isPaused }) => state.setPaused(isPaused),
    *exec(_ctx, state, command) {
      if (!state.isRunning) return notRunning(state)
      const host = state.hostProgram?.commands
      const outcome = yield* host === undefined ? state.shell.exec(command) : ask(host, command.timeoutMs + answerGraceMs, 'exec', command)
      return outcome.ok ? outcome.value : passOn(outcome.error)
    },
    *converse(ctx, state, talk) {
      if (!state.isRunning) return notRunning(state)
      if (talk.argv === undefined && !state.shell.mainRuns) {
        const sink = ctx.stream()
        yield* attachToLog(ctx.self, talk)
        sink.push({ code: 0 })
        return
      }
      const host = state.hostProgram?.commands
      const opened = yield* host === undefined ? state.shell.converse(talk) : open(host, talkTimeoutMs, 'converse', talk)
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
    refresh: (_ctx, state, volumes) => state.refresh(volumes),
    logs(ctx, state, options) {
      const sink = ctx.stream()
      state.addReader(sink, options)
      return sink
    },
    work: (_ctx, state) => state.work(),
    httpRequest: (_ctx, state, request) => state.http(request),
    httpClosed: () => undefined,
    httpStalled: (ctx, _state, { id }) => ctx.tell(ctx.port(httpPort), 'abort', { ids: [id] }),
    connection: (_ctx, { ports }, { transport, listener }) => ({ endpoints: ports.behind(transport, listener) }),
    heard: (ctx, state, piece) => state.heard(piece, () => ctx.defer()),
    grpcCall: (_ctx, state, call) => state.grpc(call),
    grpcMessage: ignored,
    grpcHalfClosed: ignored,
    grpcClosed: ignored,
    grpcStalled: ignored,
    grpcDrained: ignored,
    shellOutput(_ctx, state, { id, stream, bytes }) {
      if (id === mainRun) state.write(stream, bytes)
    },
    shellExit: (_ctx, state, exit) => state.shellExited(exit),
    shellProgram: (_ctx, { programs }, call) => programs.call(call),
    shellProgramStopped: (_ctx, { programs }, call) => programs.stop(call),
    shellProgramSignal: (_ctx, state, { signal }) => state.stop(signal),
    *shellResolve(_ctx, { client }, question) {
      return (yield* client.resolver.lookup(question)) ?? refuse('timeout', 'no name server responds')
    },
    shellNeighbours: (_ctx, { args }) => neighbours(args),
    *shellNeighbourSignal(_ctx, { args }, { pid, signal }) {
      return (yield* neighbours(args, { pid, signal })).length > 0
    },
    programOutput: (_ctx, state, { stream, bytes }) => state.write(stream, bytes),
    programExit: (_ctx, state, { code, lastWords, ...signal }) => state.finish({ exitCode: code, ...signal }, lastWords),
    programResolve: (_ctx, { client }, { name }) => client.resolve(name),
    moduleOutput: (_ctx, state, { stream, text }) => state.write(stream, text),
    moduleExit: (_ctx, state, { code, detail }) => state.moduleExited(code, detail),
    modulePortMoved: (_ctx, { ports }, { from, to }) => ports.movedTo(from, to)
  },
  settled: (_ctx, { logWriter }) => logWriter.flush(),
  sink: (_ctx, state, sink, event) => state.heardOfReader(sink, event === 'closed'),
  stopping: (_ctx, state) => state.finish({ exitCode: 137, signal: 9 })
}

const notRunning = ({ args }: StandInContainer): Refusal => refuse('not running', `container ${args.config.name} is not running`)

function* neighbours({ config, containers }: ContainerArgs, told?: Told): Flow<readonly Neighbour[]> {
  const { sight } = config
  const found = sight && (yield* ask(containers, neighboursTimeoutMs, 'neighbours', { config, sight, ...(told && { told }) }))
  return found?.ok ? found.value : []
}
