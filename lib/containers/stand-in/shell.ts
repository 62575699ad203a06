// The simulated shell of one container. If the container's command is a shell command, it is the main run. Otherwise an
// idle companion run is started on demand, to execute a command, write a file, or read from a mount or /proc.
//
// Until then, the container has only its image's static files, so thousands of containers can run without a filesystem
// each.

import type { ExecResult } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import type {
  ShellExec,
  ShellFileEntry,
  ShellFiles,
  ShellProtocol,
  ShellSessionRequest,
  ShellSignal
} from '../shell/index.js'
import { imageEntryAt } from './image-files.js'

const fileTimeoutMs = 20_000
const signalTimeoutMs = 5_000
const startPollMs = 10
const sessionTimeoutMs = 20_000
const writtenTimeoutMs = 500 // This is short because requests for the container's resource usage wait for it.
export const mainRunId = 1
const companionRunId = 2
const companionArgv = ['sleep', 'infinity']

export class ContainerShell {
  /** True while the container's main command is running in the shell. */
  isMainRunning = false
  readonly #shell: Ref<ShellProtocol>
  readonly #files: ShellFiles
  readonly #mounts: readonly { readonly path: string }[]
  readonly #start: (argv: readonly string[], id: number) => Flow<boolean>
  #companion: 'none' | 'starting' | 'runs' = 'none'

  /** `files` are the image's files. `start` starts a run with the given ID in the container's environment. */
  constructor(
    shell: Ref<ShellProtocol>,
    files: ShellFiles,
    mounts: readonly { readonly path: string }[],
    start: (argv: readonly string[], id: number) => Flow<boolean>
  ) {
    this.#shell = shell
    this.#files = files
    this.#mounts = mounts
    this.#start = start
  }

  /** The IDs of the active runs. */
  get runIds(): readonly number[] {
    return [...(this.isMainRunning ? [mainRunId] : []), ...(this.#companion === 'none' ? [] : [companionRunId])]
  }

  handleExit(id: number): void {
    if (id === mainRunId) this.isMainRunning = false
    else this.#companion = 'none'
  }

  /** Signals the main run. Returns false if that has ignored the signal, or has ended. */
  *signal(signal: ShellSignal): Flow<boolean> {
    const sent = yield* ask(this.#shell, signalTimeoutMs, 'signal', { id: mainRunId, signal })
    return !sent.ok || sent.value
  }

  *exec(command: Omit<ShellExec, 'id'>): Flow<Outcome<ExecResult>> {
    return yield* ask(this.#shell, command.timeoutMs + 1000, 'exec', { ...command, id: yield* this.#ensureRun() })
  }

  *openSession(session: Omit<ShellSessionRequest, 'id'>): Flow<Outcome<Source<{ readonly code: number }>>> {
    return yield* open(this.#shell, sessionTimeoutMs, 'converse', { ...session, id: yield* this.#ensureRun() })
  }

  /** Reads a file or directory. Returns null if it does not exist or the container may not read it. */
  *readEntry(path: string): Flow<ShellFileEntry | null> {
    const found = yield* this.open(path)
    return typeof found === 'string' ? null : found
  }

  /** Reads a file or directory. On failure, it returns the error message that Go would give. */
  *open(path: string): Flow<ShellFileEntry | string> {
    const mounted = this.#mounts.some(
      mount => `${path}/`.startsWith(`${mount.path}/`) || mount.path.startsWith(`${path}/`)
    )
    const entry = mounted || this.runIds.length > 0 ? null : imageEntryAt(this.#files, path)
    if (entry !== null) return entry
    if (!mounted && this.runIds.length === 0 && !path.startsWith('/proc/'))
      return `open ${path}: no such file or directory`
    const found = yield* ask(this.#shell, fileTimeoutMs, 'look', { id: yield* this.#ensureRun(), path })
    return found.ok ? found.value : found.error.detail
  }

  /** Writes a file. Returns undefined on success, or an error message. */
  *write(path: string, bytes: Uint8Array, mode: number): Flow<string | undefined> {
    const written = yield* ask(this.#shell, fileTimeoutMs, 'write', { id: yield* this.#ensureRun(), path, bytes, mode })
    return written.ok ? undefined : written.error.detail
  }

  /** Returns how many bytes the container has written outside its volumes. */
  *writtenBytes(): Flow<number> {
    const [id] = this.runIds
    if (id === undefined) return 0
    const written = yield* ask(this.#shell, writtenTimeoutMs, 'written', { id })
    return written.ok ? written.value : 0
  }

  /** Returns the ID of a run that can serve requests, and starts the companion if necessary. */
  *#ensureRun(): Flow<number> {
    if (this.isMainRunning) return mainRunId
    while (this.#companion === 'starting') yield* sleep('monotonic', startPollMs)
    if (this.#companion === 'none') {
      this.#companion = 'starting'
      this.#companion = (yield* this.#start(companionArgv, companionRunId)) ? 'runs' : 'none'
    }
    return companionRunId
  }
}
