// Runs an image's program in a container. It is either the container's main program, or one that the shell calls by
// name, as in `sh -c "echo hello > index.html; nginx -g 'daemon off;'"`.
//
// The listeners that the program requests during startup are collected, and are bound before the program counts as
// started.

import { type GrpcCall, type GrpcStatus, grpcCodes } from '../../io/grpc/index.js'
import type { HttpRequest } from '../../io/http/index.js'
import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { type Image, isFlow, type ProgramContext, type ProgramHandlers, type ProgramResponse } from '../images/index.js'
import { decodeHealthService, encodeHealthResponse } from './grpc-health.js'
import type { ContainerPorts } from './listening-ports.js'
import type { ContainerClient } from './network-client.js'
import type { ContainerShell } from './shell.js'

/** The container that a program runs in. */
export interface ProgramEnvironment
  extends Pick<
    ProgramContext,
    'verifySignature' | 'certificate' | 'issue' | 'inspectCertificate' | 'token' | 'reportUsage'
  > {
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
  running: ProgramHandlers = {}
  /** The shell command to run, if the program hands over to the shell. */
  shellArgv: readonly string[] | undefined
  moduleUrl: string | undefined
  hasExited = false
  readonly #image: Image
  readonly #argv: readonly string[]
  readonly #environment: ProgramEnvironment
  readonly #onExit: (code: number) => void
  readonly #servers: {
    readonly kind: 'http' | 'grpc'
    readonly port: number
    readonly tls?: Parameters<ProgramContext['listenHttp']>[1]
  }[] = []
  readonly #rawListeners: (readonly ['TCP' | 'UDP', number, Uint8Array | 'owner'])[] = []

  /** `exit` is called at most once. */
  constructor(image: Image, argv: readonly string[], environment: ProgramEnvironment, exit: (code: number) => void) {
    this.#image = image
    this.#argv = argv
    this.#environment = environment
    this.#onExit = exit
  }

  /** Starts the program. When this returns, the program is either serving or has exited. */
  *start(): Flow<void> {
    const started = this.#image.program.start(this.#createProcess())
    this.running = isFlow(started) ? yield* started : started
    for (const { kind, port, tls } of this.#servers) {
      if (this.hasExited) return
      const bindError = yield* this.#environment.ports.serve(kind, port, tls)
      if (bindError === undefined || this.hasExited) continue
      this.#environment.write('stderr', `bind() to 0.0.0.0:${port} failed (${bindError})\n`)
      this.#end(1)
    }
    for (const [transport, port, bytes] of this.#rawListeners)
      if (!this.hasExited) yield* this.#environment.ports.listenRaw(transport, port, bytes)
  }

  http(request: HttpRequest): ProgramResponse | Flow<ProgramResponse> {
    const port =
      request.localPort === undefined ? undefined : this.#environment.ports.requestedPortOf(request.localPort)
    return (
      this.running.http?.(
        port === undefined || port === request.localPort ? request : { ...request, localPort: port }
      ) ?? {
        status: 503,
        body: ''
      }
    )
  }

  /** Returns the response to a gRPC health check, which is a message frame or an error status. */
  grpc({
    id,
    message
  }: GrpcCall): { readonly id: number; readonly frame: Uint8Array } | ({ readonly id: number } & GrpcStatus) {
    const isServing = this.running.health?.(decodeHealthService(message ?? new Uint8Array()))
    return isServing === undefined
      ? { id, code: grpcCodes.notFound, text: 'unknown service' }
      : { id, frame: encodeHealthResponse(isServing) }
  }

  #end(code: number): void {
    if (this.hasExited) return
    this.hasExited = true
    this.#onExit(code)
  }

  #createProcess(): ProgramContext {
    const { config, shell, client, nowMs, write, signal, run } = this.#environment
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
      setCertificate: (port, certificate) => this.#environment.ports.setCertificate(port, certificate),
      listenGrpcHealth: port => void this.#servers.push({ kind: 'grpc', port }),
      listenWithFixedReply: (...listener) => void this.#rawListeners.push(listener),
      listenSocket: (transport, port) => void this.#rawListeners.push([transport, port, 'owner']),
      readEntry: path => shell.readEntry(path),
      open: path => shell.open(path),
      write: (path, bytes, mode) => shell.write(path, bytes, mode),
      exec: (argv, timeoutMs, stdin) =>
        shell.exec({ argv, timeoutMs, ...(stdin !== undefined && { stdin: new TextEncoder().encode(stdin) }) }),
      resolve: name => client.resolve(name),
      fetch: request => client.fetch(request),
      exchange: (to, bytes) => client.exchange(to, bytes),
      verifySignature: this.#environment.verifySignature,
      certificate: this.#environment.certificate,
      issue: this.#environment.issue,
      inspectCertificate: this.#environment.inspectCertificate,
      token: this.#environment.token,
      kubeletCertificate: config.kubeletCertificate,
      uid: config.runAs.uid ?? 0,
      cwd: config.cwd ?? this.#image.cwd ?? '/',
      mayEscalate: config.mayEscalate !== false,
      reportUsage: this.#environment.reportUsage,
      run,
      signal,
      shell: argv => {
        this.shellArgv = argv
      },
      module: url => {
        this.moduleUrl = url
      }
    }
  }
}
