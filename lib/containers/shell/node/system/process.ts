// A simulated process in a container, with its file descriptors, working directory, environment, signal handlers and
// exit status.
//
// A fatal signal marks the process as exited immediately. Its code keeps running until its next read, write or wait,
// which throws `ProcessKilled`, so it has no further effects.

import { setMaxListeners } from 'node:events'
import type { FileStat, FileView } from '../../../filesystem/index.js'
import { baseName, fromByteString, toByteString } from './byte-strings.js'
import { errorCodeOf, ProcessKilled, ProgramError, strerror, systemError } from './errors.js'
import { type OpenMode, openFile } from './open-files.js'
import type { ProcessHost, ProcessSession, ProcessTable } from './process-table.js'
import { nonFatalSignals, signalNumber } from './signals.js'
import { type Stream, unlessAborted } from './streams.js'

/** A program resolves with its exit code. No value means 0. */
export type Program = (process: Process, args: readonly string[]) => Promise<number | void>

interface InheritedState {
  readonly table: ProcessTable
  readonly session: ProcessSession
  readonly view: FileView
  readonly cwd: string
  readonly env: ReadonlyMap<string, string>
  readonly argv: readonly string[]
}

const pathBytesMax = 4095 // The limit on Linux, which also limits each path segment to 255 bytes.
const sleepMsMax = 2 ** 31 - 1
/** The memory overhead of a string, in addition to its content. */
export const stringOverheadBytes = 32

export class Process {
  readonly pid: number
  readonly table: ProcessTable
  readonly session: ProcessSession
  readonly files = new Map<number, Stream>()
  readonly handlers = new Map<string, (() => void) | 'ignore'>()
  readonly exited: Promise<number>
  /** This signal is aborted when the process exits. */
  readonly signal: AbortSignal
  parent: Process | undefined
  view: FileView
  cwd: string
  env: Map<string, string>
  argv: readonly string[]
  umask = 0o022
  /** The limits that `ulimit` has set, keyed by option letter. */
  limits: Readonly<Record<string, string>> = {}
  exitCode: number | undefined
  /** The signal that killed the process, if any. */
  killedBy: string | undefined
  /** Whether the process runs a program of its image, such as nginx, which handles signals itself. */
  runsImageProgram = false
  memoryBytes = 0
  readonly #abort = new AbortController()
  readonly #exit = Promise.withResolvers<number>()

  constructor({ table, session, view, cwd, env, argv }: InheritedState) {
    this.table = table
    this.session = session
    this.view = view
    this.cwd = cwd
    this.env = new Map(env)
    this.argv = argv
    this.signal = this.#abort.signal
    setMaxListeners(0, this.signal) // Listeners do not leak, because each one is removed when its wait ends.
    this.exited = this.#exit.promise
    this.pid = table.add(this)
  }

  get host(): ProcessHost {
    return this.table.host
  }

  /** Whether to behave like BusyBox rather than GNU where the two differ. This depends on the image. */
  get isBusyBox(): boolean {
    return this.table.isBusyBox
  }

  get #isPaused(): boolean {
    return this.host.resumed() !== undefined
  }

  get name(): string {
    return baseName(this.argv[0] ?? '')
  }

  isSelfOrDescendantOf(other: Process): boolean {
    return this === other || this.parent?.isSelfOrDescendantOf(other) === true
  }

  // Lifecycle

  /** Creates a child process without starting it. */
  fork(): Process {
    this.throwIfKilled()
    const child = new Process(this)
    Object.assign(child, { parent: this, umask: this.umask, limits: this.limits })
    for (const [fd, stream] of this.files) child.setFile(fd, stream)
    for (const [signal, handler] of this.handlers) if (handler === 'ignore') child.handlers.set(signal, handler)
    return child
  }

  start(body: () => Promise<number | void>): this {
    const run = async (): Promise<number> => {
      await undefined // Let the parent continue first, so that it can record the child before the child runs.
      try {
        return (await body()) ?? 0
      } catch (error) {
        return error instanceof ProcessKilled ? 0 : this.reportError(error).catch(() => 1)
      }
    }
    void run().then(code => this.exit(code))
    return this
  }

  /** Prints the error that terminated a program, and returns the exit code. */
  async reportError(error: unknown, name = this.name): Promise<number> {
    if (error instanceof ProcessKilled) throw error
    const message = errorCodeOf(error) === undefined ? (error as Error).message : strerror(error)
    await this.warn(`${name}: ${message}\n`)
    return error instanceof ProgramError ? error.exitCode : 1
  }

  exit(code: number): void {
    if (this.exitCode !== undefined) return
    this.exitCode = code & 255
    this.#abort.abort()
    for (const fd of [...this.files.keys()]) this.setFile(fd, undefined)
    this.table.accountMemory(this, -this.memoryBytes)
    this.memoryBytes = 0
    for (const child of this.table.all()) if (child.parent === this) child.parent = this.parent
    this.table.remove(this)
    this.#exit.resolve(this.exitCode)
  }

  kill(signal: string): void {
    if (this.exitCode !== undefined) return
    const handler = signal === 'KILL' ? undefined : this.handlers.get(signal)
    if (typeof handler === 'function') handler()
    if (handler !== undefined || nonFatalSignals.has(signal)) return
    this.killedBy = signal
    this.exit(128 + signalNumber(signal))
  }

  throwIfKilled(): void {
    if (this.exitCode !== undefined) throw new ProcessKilled()
  }

  /** Lets other containers run. Every loop whose length depends on a script must call this. */
  async yieldCpu(): Promise<void> {
    await this.table.throttle()
    if (this.#isPaused) await this.host.resumed()
    this.throwIfKilled()
  }

  async wait<T>(work: Promise<T>): Promise<T> {
    const value = await unlessAborted(work, this.signal)
    if (this.#isPaused) await this.host.resumed()
    this.throwIfKilled()
    return value as T
  }

  async sleep(delayMs: number, signal = this.signal): Promise<void> {
    for (let remainingMs = delayMs; remainingMs > 0 && !signal.aborted; remainingMs -= sleepMsMax)
      await this.host.sleep(Math.min(remainingMs, sleepMsMax), signal)
    if (this.#isPaused) await this.host.resumed()
    this.throwIfKilled()
  }

  /** Runs `work` with a signal that aborts when the process exits, or after `delayMs` on the cluster's clock. */
  async withTimeout<T>(delayMs: number, work: (signal: AbortSignal, abort: () => void) => Promise<T>): Promise<T> {
    const controller = new AbortController()
    const abort = (): void => controller.abort()
    this.signal.addEventListener('abort', abort)
    if (Number.isFinite(delayMs)) void this.host.sleep(Math.min(delayMs, sleepMsMax), controller.signal).then(abort)
    try {
      this.throwIfKilled()
      const value = await work(controller.signal, abort)
      if (this.#isPaused) await this.host.resumed()
      this.throwIfKilled()
      return value
    } finally {
      this.signal.removeEventListener('abort', abort)
      abort()
    }
  }

  // Memory ---------------------------------------------------------------------------------------------

  /** Adds to the process's memory usage. A negative value releases memory. */
  chargeMemory(bytes: number): void {
    if (this.exitCode === undefined) {
      this.memoryBytes += bytes
      this.table.accountMemory(this, bytes)
    }
    if (bytes > 0) this.throwIfKilled()
  }

  /** Enforces the memory limit for a temporary allocation. Call it before allocating. */
  checkMemory(bytes: number): void {
    this.chargeMemory(Math.min(bytes, 2 ** 40))
    this.chargeMemory(-Math.min(bytes, 2 ** 40))
  }

  // Files ----------------------------------------------------------------------------------------------

  /** The processes of a container share one file view, so the umask is set on every access. */
  get fs(): FileView {
    this.throwIfKilled()
    this.view.umask = this.umask
    return this.view
  }

  /** Converts a file name to an absolute path for the filesystem. */
  path(name: string): string {
    if (name === '') throw systemError('ENOENT')
    if (name.length > pathBytesMax || /[^/]{256}/.test(name)) throw systemError('ENAMETOOLONG')
    return fromByteString(name.startsWith('/') ? name : `${this.cwd === '/' ? '' : this.cwd}/${name}`)
  }

  /** Returns undefined if the path does not exist or is inaccessible. */
  async stat(name: string, followsLinks = true): Promise<FileStat | undefined> {
    const { fs } = this
    const lookUp = async (): Promise<FileStat> => (followsLinks ? fs.stat(this.path(name)) : fs.lstat(this.path(name)))
    const stats = await lookUp().catch(() => undefined)
    return name.endsWith('/') && stats?.isDirectory === false ? undefined : stats
  }

  async list(name: string): Promise<string[]> {
    await this.yieldCpu()
    return (await this.fs.readdir(this.path(name))).map(toByteString).sort()
  }

  /** The caller must release the returned stream. */
  open(name: string, mode: OpenMode): Promise<Stream> {
    return openFile(this, name, mode)
  }

  async withFile<T>(name: string, mode: OpenMode, work: (stream: Stream) => Promise<T>): Promise<T> {
    const stream = name === '-' && mode === 'read' ? this.file(0).retain() : await this.open(name, mode)
    try {
      return await work(stream)
    } finally {
      stream.release()
    }
  }

  /** Takes ownership of a newly opened stream, and keeps it open until the process exits. */
  adoptStream(stream: Stream): Stream {
    let fd = 3
    while (this.files.has(fd)) fd++
    this.setFile(fd, stream)
    stream.release()
    return stream
  }

  file(fd: number): Stream {
    this.throwIfKilled()
    const stream = this.files.get(fd)
    if (stream === undefined) throw systemError('EBADF')
    return stream
  }

  setFile(fd: number, stream: Stream | undefined): void {
    const old = this.files.get(fd)
    stream?.retain()
    if (stream === undefined || this.exitCode !== undefined) {
      this.files.delete(fd)
      stream?.release()
    } else this.files.set(fd, stream)
    old?.release()
  }

  async read(stream: Stream, signal = this.signal): Promise<string | undefined> {
    await this.yieldCpu()
    const bytes = await stream.read(signal)
    if (this.#isPaused) await this.host.resumed()
    this.throwIfKilled()
    return bytes
  }

  async write(stream: Stream, bytes: string): Promise<void> {
    await this.yieldCpu()
    if (bytes === '') return
    try {
      await stream.write(bytes, this.signal)
    } catch (error) {
      if (errorCodeOf(error) === 'EPIPE') this.kill('PIPE')
      this.throwIfKilled()
      throw new ProgramError(`write error: ${strerror(error)}`)
    }
    this.throwIfKilled()
  }

  async print(bytes: string): Promise<void> {
    if (bytes !== '') await this.write(this.file(1), bytes)
  }

  /** Writes to standard error. Write errors are ignored, because there is nowhere to report them. */
  async warn(bytes: string): Promise<void> {
    const stream = this.files.get(2)
    if (stream !== undefined) await this.write(stream, bytes).catch(() => undefined)
    this.throwIfKilled()
  }

  printError(message: string): Promise<void> {
    return this.warn(`${this.name}: ${message}\n`)
  }
}
