// ContainerShell: the shell of one container: what it runs if its image is one, otherwise a companion beside the program, begun when
// somebody needs the container's files or runs a command in it.
//
// Without it a container has the files of its image and no others, so that the thousands that nobody looks into cost no filesystem.

import type { ExecResult } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import type { ShellEntry, ShellExec, ShellFiles, ShellProtocol, ShellTalk } from '../shell/index.js'
import { entryOf } from './image-files.js'

const lookTimeoutMs = 20_000
const startingMs = 10
const talkTimeoutMs = 20_000
const writtenTimeoutMs = 500 // Whoever asks what a container uses waits for it.
export const mainRun = 1
const companionRun = 2
const companionArgv = ['sleep', 'infinity']

export class ContainerShell {
  /** The image's own program is a shell, and runs. */
  mainRuns = false
  readonly #shell: Ref<ShellProtocol>
  readonly #files: ShellFiles
  readonly #mounts: readonly { readonly path: string }[]
  readonly #start: (argv: readonly string[], id: number) => Flow<boolean>
  #companion: 'none' | 'starting' | 'runs' = 'none'

  /** `files`: the image's. `start`: starts a run of that id in the container's surroundings. */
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

  /** Ids of what runs. */
  get runs(): readonly number[] {
    return [...(this.mainRuns ? [mainRun] : []), ...(this.#companion === 'none' ? [] : [companionRun])]
  }

  ended(id: number): void {
    if (id === mainRun) this.mainRuns = false
    else this.#companion = 'none'
  }

  *exec(command: Omit<ShellExec, 'id'>): Flow<Outcome<ExecResult>> {
    return yield* ask(this.#shell, command.timeoutMs + 1000, 'exec', { ...command, id: yield* this.#run() })
  }

  *converse(talk: Omit<ShellTalk, 'id'>): Flow<Outcome<Source<{ readonly code: number }>>> {
    return yield* open(this.#shell, talkTimeoutMs, 'converse', { ...talk, id: yield* this.#run() })
  }

  /** What is at that path at this moment; null: nothing, or nothing that the container may read. */
  *look(path: string): Flow<ShellEntry | null> {
    const found = yield* this.open(path)
    return typeof found === 'string' ? null : found
  }

  /** As `look`, or why not, in Go's words. */
  *open(path: string): Flow<ShellEntry | string> {
    const mounted = this.#mounts.some(mount => `${path}/`.startsWith(`${mount.path}/`) || mount.path.startsWith(`${path}/`))
    const entry = mounted || this.runs.length > 0 ? null : entryOf(this.#files, path)
    if (entry !== null) return entry
    if (!mounted && this.runs.length === 0 && !path.startsWith('/proc/')) return `open ${path}: no such file or directory`
    const found = yield* ask(this.#shell, lookTimeoutMs, 'look', { id: yield* this.#run(), path })
    return found.ok ? found.value : found.error.detail
  }

  /** Why not; undefined: it is written. */
  *write(path: string, bytes: Uint8Array, mode: number): Flow<string | undefined> {
    const written = yield* ask(this.#shell, lookTimeoutMs, 'write', { id: yield* this.#run(), path, bytes, mode })
    return written.ok ? undefined : written.error.detail
  }

  /** How many bytes are written outside of its volumes. */
  *written(): Flow<number> {
    const [id] = this.runs
    if (id === undefined) return 0
    const written = yield* ask(this.#shell, writtenTimeoutMs, 'written', { id })
    return written.ok ? written.value : 0
  }

  /** A run to ask. */
  *#run(): Flow<number> {
    if (this.mainRuns) return mainRun
    while (this.#companion === 'starting') yield* sleep('real', startingMs)
    if (this.#companion === 'none') {
      this.#companion = 'starting'
      this.#companion = (yield* this.#start(companionArgv, companionRun)) ? 'runs' : 'none'
    }
    return companionRun
  }
}
