// Tracks the programs of one container. Network requests go to the main program, or to the program that the shell
// started most recently.

import type { GrpcCall, GrpcProtocol } from '../../io/grpc/index.js'
import type { HttpProtocol, HttpRequest } from '../../io/http/index.js'
import type { HeardPiece } from '../../io/sockets/index.js'
import type { Context, Flow, Ref } from '../../runtime/actor/index.js'
import { type Answer, type Heard, type Image, isFlow, responseOf } from '../images/index.js'
import type { ProgramCall, ShellOwner, ShellProtocol } from '../shell/index.js'
import { ContainerProgram, type Surroundings } from './program.js'

export interface ProgramPorts {
  readonly http: Ref<HttpProtocol>
  readonly grpc: Ref<GrpcProtocol>
  readonly shell: Ref<ShellProtocol>
}

const unavailable: Answer = { status: 503, body: '' }

export class ContainerPrograms {
  #current: ContainerProgram | undefined
  readonly #called = new Map<number, ContainerProgram>()
  readonly #ctx: Pick<Context<unknown>, 'tell' | 'run'>
  readonly #ports: ProgramPorts
  readonly #image: Image
  readonly #in: Surroundings

  constructor(ctx: Pick<Context<unknown>, 'tell' | 'run'>, ports: ProgramPorts, image: Image, surroundings: Surroundings) {
    this.#ctx = ctx
    this.#ports = ports
    this.#image = image
    this.#in = surroundings
  }

  /** Starts the container's main program. */
  *begin(argv: readonly string[], exit: (code: number) => void): Flow<ContainerProgram> {
    const program = new ContainerProgram(this.#image, argv, this.#in, exit)
    this.#current = program
    yield* program.begin()
    return program
  }

  /**
   * Runs the image's program when the container's shell calls it by name. Its output is returned to the shell, as
   * `x=$(redis-cli ping)` requires. If the program keeps running, like a server, its output goes to the container's log
   * instead, unless it was started by an exec.
   */
  call({ id, call, argv, cwd, env, isExec }: Parameters<ShellOwner['shellProgram']>[0]): void {
    const said = { stdout: '', stderr: '' }
    let goesOn = false
    const end = (code: number): void => {
      this.#called.delete(call)
      this.#ctx.tell(this.#ports.shell, 'programEnded', { id, call, code, ...said })
    }
    const write: Surroundings['write'] = (stream, text) => {
      if (goesOn) this.#in.write(stream, text)
      else said[stream] += text
    }
    const own = { ...this.#in, config: { ...this.#in.config, cwd, env }, write }
    const begun = (): void => {
      goesOn = !isExec
      for (const stream of ['stdout', 'stderr'] as const) {
        if (!goesOn || said[stream] === '') continue
        this.#in.write(stream, said[stream])
        said[stream] = ''
      }
    }
    const program = new ContainerProgram(this.#image, argv, own, end)
    this.#called.set(call, program)
    this.#ctx.run(this.#play(program, begun, end))
  }

  stop({ call }: ProgramCall): void {
    this.#called.get(call)?.running.signal?.('SIGTERM')
  }

  /** Notifies the program that the contents of its volumes have changed. */
  refreshed(): void {
    const refreshed = this.#current?.running.refreshed?.()
    if (refreshed !== undefined) this.#ctx.run(refreshed)
  }

  /** Returns false if the program has no signal handler. */
  signal(signal: string): boolean {
    const handler = this.#current?.running.signal
    if (handler !== undefined) this.#current?.running.signal?.(signal)
    return handler !== undefined
  }

  http(request: HttpRequest, isUp: boolean): void {
    const answer = isUp && this.#current !== undefined ? this.#current.http(request) : unavailable
    if (isFlow(answer)) this.#ctx.run(this.#answerLater(request, answer))
    else this.#ctx.tell(this.#ports.http, 'respond', responseOf(request, answer))
  }

  heard(piece: HeardPiece): Heard | Flow<Heard> {
    return this.#current?.running.heard?.(piece) ?? { bytes: new Uint8Array(0), hangsUp: 'reset' }
  }

  grpc(call: GrpcCall): void {
    const answer = this.#current?.grpc(call)
    if (answer === undefined) return
    if ('frame' in answer) this.#ctx.tell(this.#ports.grpc, 'respond', answer)
    else this.#ctx.tell(this.#ports.grpc, 'finish', answer)
  }

  *#play(program: ContainerProgram, begun: () => void, end: (code: number) => void): Flow<void> {
    yield* program.begin()
    if (program.over) return
    begun()
    this.#current = program
    if (program.running.isDaemon) end(0)
  }

  *#answerLater(request: HttpRequest, answer: Flow<Answer>): Flow<void> {
    this.#ctx.tell(this.#ports.http, 'respond', responseOf(request, yield* answer))
  }
}
