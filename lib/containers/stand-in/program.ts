// Runs an image's program in a container. It is either the container's main program, or one that the shell calls by
// name, as in `sh -c "echo hello > index.html; nginx -g 'daemon off;'"`.
//
// The listeners that the program requests during startup are collected, and are bound before the program counts as
// started.

import { type GrpcCall, type GrpcStatus, grpcCodes } from '../../io/grpc/index.js'
import type { HttpRequest } from '../../io/http/index.js'
import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { type Answer, type Image, isFlow, type Process, type Running } from '../images/index.js'
import type { ContainerClient } from './client.js'
import { healthFrame, serviceOf } from './health-check.js'
import type { ContainerPorts } from './ports.js'
import type { ContainerShell } from './shell.js'

/** The container that a program runs in. */
export interface Surroundings extends Pick<Process, 'isSigned' | 'certificate' | 'issue' | 'examine' | 'token' | 'uses'> {
  readonly config: ContainerConfig
  readonly ports: ContainerPorts
  readonly shell: ContainerShell
  nowMs(): number
  write(stream: 'stdout' | 'stderr', text: string): void
  readonly client: ContainerClient
  run(flow: Flow<void>): void
  /** Sends a signal to the container's main program. */
  signal(signal: string): void
}

export class ContainerProgram {
  running: Running = {}
  /** The shell command to run, if the program hands over to the shell. */
  shell: readonly string[] | undefined
  module: string | undefined
  over = false
  readonly #image: Image
  readonly #argv: readonly string[]
  readonly #in: Surroundings
  readonly #exit: (code: number) => void
  readonly #servers: { readonly kind: 'http' | 'grpc'; readonly port: number; readonly tls?: Parameters<Process['listenHttp']>[1] }[] = []
  readonly #says: (readonly ['TCP' | 'UDP', number, Uint8Array | 'owner'])[] = []

  /** `exit` is called at most once. */
  constructor(image: Image, argv: readonly string[], surroundings: Surroundings, exit: (code: number) => void) {
    this.#image = image
    this.#argv = argv
    this.#in = surroundings
    this.#exit = exit
  }

  /** Starts the program. When this returns, the program is either serving or has exited. */
  *begin(): Flow<void> {
    const begun = this.#image.program.begin(this.#process())
    this.running = isFlow(begun) ? yield* begun : begun
    for (const { kind, port, tls } of this.#servers) {
      if (this.over) return
      const fault = yield* this.#in.ports.serve(kind, port, tls)
      if (fault === undefined || this.over) continue
      this.#in.write('stderr', `bind() to 0.0.0.0:${port} failed (${fault})\n`)
      this.#end(1)
    }
    for (const [transport, port, bytes] of this.#says) if (!this.over) yield* this.#in.ports.say(transport, port, bytes)
  }

  http(request: HttpRequest): Answer | Flow<Answer> {
    const port = request.localPort === undefined ? undefined : this.#in.ports.askedFor(request.localPort)
    return (
      this.running.http?.(port === undefined || port === request.localPort ? request : { ...request, localPort: port }) ?? {
        status: 503,
        body: ''
      }
    )
  }

  /** Returns the response to a gRPC health check, which is a message frame or an error status. */
  grpc({ id, message }: GrpcCall): { readonly id: number; readonly frame: Uint8Array } | ({ readonly id: number } & GrpcStatus) {
    const isServing = this.running.health?.(serviceOf(message ?? new Uint8Array()))
    return isServing === undefined ? { id, code: grpcCodes.notFound, text: 'unknown service' } : { id, frame: healthFrame(isServing) }
  }

  #end(code: number): void {
    if (this.over) return
    this.over = true
    this.#exit(code)
  }

  #process(): Process {
    const { config, shell, client, nowMs, write, signal, run } = this.#in
    return {
      argv: this.#argv,
      env: config.env,
      image: config.image,
      pod: config.pod,
      container: config.name,
      mountPaths: (config.mounts ?? []).map(({ path }) => path),
      declaredPorts: (config.ports ?? []).flatMap(({ containerPort: port, protocol, name = '' }) =>
        protocol === 'TCP' ? [{ port, name }] : []
      ),
      get nowMs() {
        return nowMs()
      },
      out: line => write('stdout', `${line}\n`),
      err: line => write('stderr', `${line}\n`),
      exit: code => this.#end(code),
      listenHttp: (port, tls) => void this.#servers.push({ kind: 'http', port, tls }),
      identify: (port, certificate) => this.#in.ports.identify(port, certificate),
      listenGrpcHealth: port => void this.#servers.push({ kind: 'grpc', port }),
      say: (...said) => void this.#says.push(said),
      hear: (transport, port) => void this.#says.push([transport, port, 'owner']),
      look: path => shell.look(path),
      open: path => shell.open(path),
      write: (path, bytes, mode) => shell.write(path, bytes, mode),
      exec: (argv, timeoutMs, stdin) =>
        shell.exec({ argv, timeoutMs, ...(stdin !== undefined && { stdin: new TextEncoder().encode(stdin) }) }),
      resolve: name => client.resolve(name),
      fetch: request => client.fetch(request),
      exchange: (to, bytes) => client.exchange(to, bytes),
      isSigned: this.#in.isSigned,
      certificate: this.#in.certificate,
      issue: this.#in.issue,
      examine: this.#in.examine,
      token: this.#in.token,
      kubeletCertificate: config.kubeletCertificate,
      uid: config.runAs.uid ?? 0,
      cwd: config.cwd ?? this.#image.cwd ?? '/',
      mayEscalate: config.mayEscalate !== false,
      uses: this.#in.uses,
      run,
      signal,
      shell: argv => {
        this.shell = argv
      },
      module: url => {
        this.module = url
      }
    }
  }
}
