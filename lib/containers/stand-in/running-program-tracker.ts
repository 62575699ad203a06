// Tracks the programs of one container. Network requests go to the main program, or to the long-running program that
// the shell started most recently.

import type { GrpcCall, GrpcProtocol } from '../../io/grpc/index.js'
import type { HttpProtocol, HttpRequest } from '../../io/http/index.js'
import type { ReceivedChunk } from '../../io/sockets/index.js'
import type { Context, Flow, Ref } from '../../runtime/actor/index.js'
import { type Image, isFlow, type ProgramResponse, type SocketReply, toHttpResponse } from '../images/index.js'
import type { ProgramCall, ShellOwner, ShellProtocol } from '../shell/index.js'
import { ContainerProgram, type ProgramEnvironment } from './program-runner.js'

export interface ProgramPorts {
  readonly http: Ref<HttpProtocol>
  readonly grpc: Ref<GrpcProtocol>
  readonly shell: Ref<ShellProtocol>
}

const unavailable: ProgramResponse = { status: 503, body: '' }

export class ContainerPrograms {
  #current: ContainerProgram | undefined
  readonly #programsByCall = new Map<number, ContainerProgram>()
  readonly #ctx: Pick<Context<unknown>, 'tell' | 'run'>
  readonly #ports: ProgramPorts
  readonly #image: Image
  readonly #environment: ProgramEnvironment

  constructor(
    ctx: Pick<Context<unknown>, 'tell' | 'run'>,
    ports: ProgramPorts,
    image: Image,
    environment: ProgramEnvironment
  ) {
    this.#ctx = ctx
    this.#ports = ports
    this.#image = image
    this.#environment = environment
  }

  /** Starts the container's main program. */
  *startMain(argv: readonly string[], exit: (code: number) => void): Flow<ContainerProgram> {
    const program = new ContainerProgram(this.#image, argv, this.#environment, exit)
    this.#current = program
    yield* program.start()
    return program
  }

  /**
   * Runs the image's program when the container's shell calls it by name. Its output is returned to the shell, as
   * `x=$(redis-cli ping)` requires. If the program keeps running, like a server, its output goes to the container's log
   * instead, unless it was started by an exec.
   */
  call({ id, call, argv, cwd, env, isExec }: Parameters<ShellOwner['shellProgram']>[0]): void {
    const captured = { stdout: '', stderr: '' }
    let writesToLog = false
    const end = (code: number): void => {
      this.#programsByCall.delete(call)
      this.#ctx.tell(this.#ports.shell, 'programEnded', { id, call, code, ...captured })
    }
    const write: ProgramEnvironment['write'] = (stream, text) => {
      if (writesToLog) this.#environment.write(stream, text)
      else captured[stream] += text
    }
    const callEnvironment = { ...this.#environment, config: { ...this.#environment.config, cwd, env }, write }
    const onStarted = (): void => {
      writesToLog = !isExec
      for (const stream of ['stdout', 'stderr'] as const) {
        if (!writesToLog || captured[stream] === '') continue
        this.#environment.write(stream, captured[stream])
        captured[stream] = ''
      }
    }
    const program = new ContainerProgram(this.#image, argv, callEnvironment, end)
    this.#programsByCall.set(call, program)
    this.#ctx.run(this.#startCalled(program, onStarted, end))
  }

  stop({ call }: ProgramCall): void {
    this.#programsByCall.get(call)?.running.signal?.('SIGTERM')
  }

  /** Notifies the program that the contents of its volumes have changed. */
  handleVolumesChanged(): void {
    const refreshed = this.#current?.running.onVolumeChanged?.()
    if (refreshed !== undefined) this.#ctx.run(refreshed)
  }

  /** Returns false if the program has no signal handler. */
  signal(signal: string): boolean {
    const handler = this.#current?.running.signal
    if (handler !== undefined) this.#current?.running.signal?.(signal)
    return handler !== undefined
  }

  http(request: HttpRequest, isUp: boolean): void {
    const response = isUp && this.#current !== undefined ? this.#current.http(request) : unavailable
    if (isFlow(response)) this.#ctx.run(this.#respondLater(request, response))
    else this.#ctx.tell(this.#ports.http, 'respond', toHttpResponse(request, response))
  }

  handleSocketData(chunk: ReceivedChunk): SocketReply | Flow<SocketReply> {
    return this.#current?.running.onData?.(chunk) ?? { bytes: new Uint8Array(0), hangsUp: 'reset' }
  }

  grpc(call: GrpcCall): void {
    const response = this.#current?.grpc(call)
    if (response === undefined) return
    if ('frame' in response) this.#ctx.tell(this.#ports.grpc, 'respond', response)
    else this.#ctx.tell(this.#ports.grpc, 'finish', response)
  }

  *#startCalled(program: ContainerProgram, onStarted: () => void, end: (code: number) => void): Flow<void> {
    yield* program.start()
    if (program.hasExited) return
    onStarted()
    this.#current = program
    if (program.running.isDaemon) end(0)
  }

  *#respondLater(request: HttpRequest, response: Flow<ProgramResponse>): Flow<void> {
    this.#ctx.tell(this.#ports.http, 'respond', toHttpResponse(request, yield* response))
  }
}
