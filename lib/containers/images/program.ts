// Program: what a stand-in image runs: a small value with no I/O of its own, run by a container actor. Where it needs files it is
// a flow: it looks at them when it is asked, so that what changes in a mounted volume is seen by the next request.
//
// A program is told of its start, of HTTP requests and of signals; what it wants done it says to its process. It keeps its own
// state in what `begin` returns, so that one Program serves any number of containers.

import type { CertificateFacts, ExaminedCertificate, IssuedCertificate, IssueOrder } from '../../io/crypto/index.js'
import type { HttpRequest, HttpResponse } from '../../io/http/index.js'
import type { FetchRequest, FetchResponse, HeardPiece, SentHeaders, SocketsHearer } from '../../io/sockets/index.js'
import type { ExecResult, KeyPair, PodIdentity } from '../../kubernetes/kubelet/index.js'
import type { Flow, Outcome } from '../../runtime/actor/index.js'
import type { ShellEntry, ShellFiles } from '../shell/index.js'

export type Certificate = KeyPair

export interface Usage {
  readonly milliCpu: number
  readonly memoryBytes: number
}

export interface ProgramRequest extends Pick<FetchRequest, 'trust' | 'podCaPem'> {
  readonly scheme?: 'http' | 'https'
  readonly host: string // A name or an address.
  readonly port: number
  readonly method: string
  readonly path: string
  readonly headers: SentHeaders
  readonly body?: Uint8Array
  readonly timeoutMs: number
  /** The answer is cut there, and given at once. */
  readonly bodyBytesMax?: number
}

/** What a program may read and do. */
export interface Process {
  readonly argv: readonly string[] // ENTRYPOINT and CMD as overridden; never empty.
  readonly env: Readonly<Record<string, string>>
  readonly image: string
  readonly pod: PodIdentity
  readonly container: string
  /** Where volumes are. */
  readonly mountPaths: readonly string[]
  /** Those of TCP: where its pod says that it serves. */
  readonly declaredPorts: readonly { readonly port: number; readonly name: string }[]
  readonly uid: number
  readonly cwd: string
  /** A file that is setuid runs as its owner. */
  readonly mayEscalate: boolean
  readonly nowMs: number // The cluster's clock.
  out(line: string): void
  err(line: string): void
  exit(code: number): void
  /** Serves HTTP on that port of the pod's address, over TLS if it has a certificate (`other`: for whoever asks by its name); it is up before the container counts as started. */
  listenHttp(port: number, tls?: Certificate & { readonly other?: Certificate | undefined; readonly podCaPem?: string }): void
  /** From now on that port, which is served over TLS, shows this certificate. */
  identify(port: number, certificate: Certificate): void
  /** Answers health checks of gRPC on that port, as `Running.health` says. */
  listenGrpcHealth(port: number): void
  /** Answers every datagram, or connection, to that port with these bytes. */
  say(transport: 'TCP' | 'UDP', port: number, bytes: Uint8Array): void
  /** Has `Running.heard` answer what comes to that port. */
  hear(transport: 'TCP' | 'UDP', port: number): void
  /** What is at that path of the container at this moment: its image's files, or what is mounted over them. Null: nothing. */
  look(path: string): Flow<ShellEntry | null>
  /** As `look`; a text says why not, as Go does: `open /x: permission denied`. */
  open(path: string): Flow<ShellEntry | string>
  /** Writes a file, with that mode if it is new. Why not; undefined: it is written. */
  write(path: string, bytes: Uint8Array, mode: number): Flow<string | undefined>
  /** Runs a command in the container's shell, to its end. */
  exec(argv: readonly string[], timeoutMs: number, stdin?: string): Flow<Outcome<ExecResult>>
  /** The addresses of a name, as resolv.conf has names searched. None: no such name. */
  resolve(name: string): Flow<readonly string[]>
  /** One HTTP request from the pod's address. Undefined: nobody answered. */
  fetch(request: ProgramRequest): Flow<FetchResponse | undefined>
  /** Sends bytes and collects what comes back. Undefined: nobody answered. */
  exchange(
    to: { readonly transport: 'TCP' | 'UDP'; readonly host: string; readonly port: number },
    bytes: Uint8Array
  ): Flow<Uint8Array | undefined>
  /** A certificate of its own, for these names; default: its pod's, and its addresses. */
  certificate(hosts?: readonly string[]): Flow<Certificate | undefined>
  /** One as ordered; a text says why not. */
  issue(order: IssueOrder): Flow<IssuedCertificate | string>
  /** What it says; a text: it is none, or not of that key. */
  examine(of: ExaminedCertificate): Flow<CertificateFacts | string>
  /** Letters that nobody can guess. */
  token(): Flow<string>
  /** For a simulated program: the certificate of the kubelet on whose behalf it acts. */
  readonly kubeletCertificate?: Certificate | undefined
  /** Whether it is that key's signature of the text (ES256). */
  isSigned(text: string, signature: string, keyPem: string): Flow<boolean>
  /** From now on it takes so much, and nothing of the host: what metrics show of it. */
  uses(usage: Usage): void
  /** Goes on beside the program, for as long as the container does. */
  run(flow: Flow<void>): void
  /** Tells the container's own program. */
  signal(signal: string): void
  /** Goes on as a process of the shell: its output and exit are the container's. */
  shell(argv: readonly string[]): void
  /** Goes on as a JS module of the user's, in this thread. */
  module(url: string): void
}

export interface Answer {
  readonly status: number
  readonly contentType?: string
  readonly headers?: SentHeaders
  readonly body: string | Uint8Array
}

export type Heard = ReturnType<SocketsHearer['heard']>

export interface Running {
  /** It leaves who called it: a shell goes on at once. */
  readonly isDaemon?: true
  /** `localPort`: as it was asked for. */
  http?(request: HttpRequest): Answer | Flow<Answer>
  /** What comes to a port that it asked to hear; see lib/io/sockets/protocol.ts. */
  heard?(piece: HeardPiece): Heard | Flow<Heard>
  /** Whether that service is well; undefined: there is none of that name. */
  health?(service: string): boolean | undefined
  /** A mounted volume has changed. */
  refreshed?(): Flow<void>
  /** Default: the process ends with 128 + the signal's number. SIGKILL never comes here. */
  signal?(signal: string): void
}

export interface Program {
  begin(process: Process): Running | Flow<Running>
}

export interface Image {
  readonly repositories: readonly string[] // `docker.io/library/nginx`: as `originOf` gives them.
  readonly entrypoint: readonly string[]
  readonly cmd: readonly string[]
  readonly stopSignal: string // SIGTERM unless the image says otherwise.
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  readonly user?: string // As a Dockerfile's USER; default: root.
  /** Processor time that one HTTP request would take there. Default: a millisecond. */
  readonly requestCpuMs?: number
  /** By absolute path. */
  files?(of: Pick<Process, 'image' | 'pod'>): ShellFiles
  readonly program: Program
  /** Names by which the container's shell calls the program. */
  readonly commands?: readonly string[]
}

/** A container's command: Kubernetes' `command` replaces ENTRYPOINT (and CMD with it), `args` replaces CMD. */
export function argvOf(
  image: Pick<Image, 'entrypoint' | 'cmd'>,
  command: readonly string[] | undefined,
  args: readonly string[] | undefined
): readonly string[] {
  const has = command !== undefined && command.length > 0
  const rest = args !== undefined && args.length > 0 ? args : has ? [] : image.cmd
  return [...(has ? command : image.entrypoint), ...rest]
}

const encoder = new TextEncoder()

export function responseOf({ id, method }: HttpRequest, { status, contentType = 'text/plain', headers, body }: Answer): HttpResponse {
  const bytes = method === 'HEAD' ? new Uint8Array(0) : typeof body === 'string' ? encoder.encode(body) : body
  return { id, status, headers: { 'content-type': contentType, ...headers }, body: bytes }
}

/** What a program gives back may be there, or come later. */
export const isFlow = <V extends object>(value: V | Flow<V> | undefined): value is Flow<V> => value !== undefined && 'next' in value

/** What runs then, as `ps` shows it: the script that an image begins with hands over to its program. */
export function runningOf(argv: readonly string[]): readonly string[] {
  const [first = '', ...rest] = argv
  return rest[0]?.startsWith('-') === false && /(^|\/)(docker-)?entrypoint(\.sh)?$/.test(first) ? rest : argv
}
