// Defines the programs that stand-in images run. A program does no I/O itself, and a container actor runs it. It reads
// files on demand in a flow, so the next request sees any change in a mounted volume.
//
// A program is notified of its start, HTTP requests and signals, and acts through its `ProgramContext`. Its state lives
// in the object that `start` returns, so one `Program` can serve any number of containers.

import type {
  CertificateInfo,
  ExamineCertificateRequest,
  IssueCertificateRequest,
  IssuedCertificate
} from '../../io/crypto/index.js'
import type { HttpRequest, HttpResponse } from '../../io/http/index.js'
import type {
  FetchRequest,
  FetchResponse,
  OutgoingHeaders,
  ReceivedChunk,
  SocketDataHandler
} from '../../io/sockets/index.js'
import type { ExecResult, KeyPair, PodIdentity } from '../../kubernetes/kubelet/index.js'
import type { Flow, Outcome } from '../../runtime/actor/index.js'
import type { ShellFileEntry, ShellFiles } from '../shell/index.js'

export type Certificate = KeyPair

export interface Usage {
  readonly milliCpu: number
  readonly memoryBytes: number
}

export interface ProgramRequest extends Pick<FetchRequest, 'trust' | 'podCaPem'> {
  readonly scheme?: 'http' | 'https'
  readonly host: string // A host name or an IP address.
  readonly port: number
  readonly method: string
  readonly path: string
  readonly headers: OutgoingHeaders
  readonly body?: Uint8Array
  readonly timeoutMs: number
  /** Once this many body bytes have arrived, the response is truncated and returned immediately. */
  readonly bodyBytesMax?: number
}

/** The environment of a program, and the operations available to it. */
export interface ProgramContext {
  readonly argv: readonly string[] // The image's ENTRYPOINT and CMD after the pod's overrides. It is never empty.
  readonly env: Readonly<Record<string, string>>
  readonly image: string
  readonly pod: PodIdentity
  readonly container: string
  /** The paths at which volumes are mounted. */
  readonly mountPaths: readonly string[]
  /** The TCP ports that the pod spec declares. */
  readonly declaredPorts: readonly { readonly port: number; readonly name: string }[]
  readonly uid: number
  readonly cwd: string
  /** True if privilege escalation is allowed, so that a setuid file runs as its owner. */
  readonly mayEscalate: boolean
  readonly nowMs: number // The current time on the cluster's clock.
  out(line: string): void
  err(line: string): void
  exit(code: number): void
  /**
   * Serves HTTP on a port of the pod's address, or HTTPS if `tls` is given. The `other` certificate is for clients that
   * request its server name. The port is open before the container counts as started.
   */
  listenHttp(
    port: number,
    tls?: Certificate & { readonly other?: Certificate | undefined; readonly podCaPem?: string }
  ): void
  /** Replaces the certificate of a TLS port. */
  setCertificate(port: number, certificate: Certificate): void
  /** Serves gRPC health checks on a port, using `ProgramHandlers.health`. */
  listenGrpcHealth(port: number): void
  /** Responds to every datagram or connection on a port with the given bytes. */
  listenWithFixedReply(transport: 'TCP' | 'UDP', port: number, bytes: Uint8Array): void
  /** Passes the data that arrives on a port to `ProgramHandlers.onData`. */
  listenSocket(transport: 'TCP' | 'UDP', port: number): void
  /** Reads a path in the container, including its mounted volumes. Returns null if it does not exist. */
  readEntry(path: string): Flow<ShellFileEntry | null>
  /** Like `readEntry`, but on failure returns a Go-style error message such as `open /x: permission denied`. */
  open(path: string): Flow<ShellFileEntry | string>
  /** Writes a file, using `mode` if it is new. Returns an error message, or undefined on success. */
  write(path: string, bytes: Uint8Array, mode: number): Flow<string | undefined>
  /** Runs a command in the container's shell and waits for it to exit. */
  exec(argv: readonly string[], timeoutMs: number, stdin?: string): Flow<Outcome<ExecResult>>
  /** Resolves a host name using the search list in resolv.conf. The result is empty if the name does not exist. */
  resolve(name: string): Flow<readonly string[]>
  /** Sends an HTTP request from the pod's address. Returns undefined if there is no response. */
  fetch(request: ProgramRequest): Flow<FetchResponse | undefined>
  /** Sends bytes and returns the response, or undefined if there is none. */
  exchange(
    to: { readonly transport: 'TCP' | 'UDP'; readonly host: string; readonly port: number },
    bytes: Uint8Array
  ): Flow<Uint8Array | undefined>
  /** Creates a certificate for the given hosts. The default is the pod's name and addresses. */
  certificate(hosts?: readonly string[]): Flow<Certificate | undefined>
  /** Issues the requested certificate, or returns an error message. */
  issue(order: IssueCertificateRequest): Flow<IssuedCertificate | string>
  /** Parses a certificate. Returns an error message if it is invalid or does not match the key. */
  inspectCertificate(of: ExamineCertificateRequest): Flow<CertificateInfo | string>
  /** Returns an unguessable random string. */
  token(): Flow<string>
  /** The certificate of the kubelet on whose behalf a simulated program acts. */
  readonly kubeletCertificate?: Certificate | undefined
  /** Verifies an ES256 signature of the text. */
  verifySignature(text: string, signature: string, keyPem: string): Flow<boolean>
  /** Sets the resource usage that metrics report for the container. No host resources are consumed. */
  reportUsage(usage: Usage): void
  /** Runs a flow in the background until the container exits. */
  run(flow: Flow<void>): void
  /** Sends a signal to the container's main program. */
  signal(signal: string): void
  /** Replaces the program with a shell command, whose output and exit code become the container's. */
  shell(argv: readonly string[]): void
  /** Replaces the program with a user's JS module, which runs in this thread. */
  module(url: string): void
}

export interface ProgramResponse {
  readonly status: number
  readonly contentType?: string
  readonly headers?: OutgoingHeaders
  readonly body: string | Uint8Array
}

export type SocketReply = ReturnType<SocketDataHandler['heard']>

export interface ProgramHandlers {
  /** If set, the program detaches, so a shell that started it continues immediately. */
  readonly isDaemon?: true
  /** Handles an HTTP request. Its `localPort` is the port number that the program asked to listen on. */
  http?(request: HttpRequest): ProgramResponse | Flow<ProgramResponse>
  /** Handles data on a port that was opened with `listenSocket`. See lib/io/sockets/protocol.ts. */
  onData?(piece: ReceivedChunk): SocketReply | Flow<SocketReply>
  /** Returns whether a gRPC service is healthy, or undefined if there is no such service. */
  health?(service: string): boolean | undefined
  /** Called when the content of a mounted volume has changed. */
  onVolumeChanged?(): Flow<void>
  /** Handles any signal except SIGKILL. By default, the process exits with 128 plus the signal number. */
  signal?(signal: string): void
}

export interface Program {
  start(process: ProgramContext): ProgramHandlers | Flow<ProgramHandlers>
}

export interface Image {
  /** Canonical names as `canonicalRepository` returns them, such as `docker.io/library/nginx`. */
  readonly repositories: readonly string[]
  readonly entrypoint: readonly string[]
  readonly cmd: readonly string[]
  readonly stopSignal: string // This is SIGTERM unless the real image specifies another signal.
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  readonly user?: string // The equivalent of USER in a Dockerfile. Defaults to root.
  /** Returns the image's files, keyed by absolute path. */
  files?(of: Pick<ProgramContext, 'image' | 'pod'>): ShellFiles
  readonly program: Program
  /** The command names that start this program from the container's shell. */
  readonly commands?: readonly string[]
}

/** Returns a container's command line. `command` replaces both ENTRYPOINT and CMD, and `args` replaces CMD. */
export function argvOf(
  image: Pick<Image, 'entrypoint' | 'cmd'>,
  command: readonly string[] | undefined,
  args: readonly string[] | undefined
): readonly string[] {
  const hasCommand = command !== undefined && command.length > 0
  const rest = args !== undefined && args.length > 0 ? args : hasCommand ? [] : image.cmd
  return [...(hasCommand ? command : image.entrypoint), ...rest]
}

const encoder = new TextEncoder()

export function toHttpResponse(
  { id, method }: HttpRequest,
  { status, contentType = 'text/plain', headers, body }: ProgramResponse
): HttpResponse {
  const bytes = method === 'HEAD' ? new Uint8Array(0) : typeof body === 'string' ? encoder.encode(body) : body
  return { id, status, headers: { 'content-type': contentType, ...headers }, body: bytes }
}

/** A program's handlers may return either a value or a flow that produces it. */
export const isFlow = <V extends object>(value: V | Flow<V> | undefined): value is Flow<V> =>
  value !== undefined && 'next' in value

/** Returns the command line that `ps` would show after the image's entrypoint script has exec'd the real program. */
export function withoutEntrypointScript(argv: readonly string[]): readonly string[] {
  const [first = '', ...rest] = argv
  return rest[0]?.startsWith('-') === false && /(^|\/)(docker-)?entrypoint(\.sh)?$/.test(first) ? rest : argv
}
