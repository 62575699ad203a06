// shell: a port that runs the command lines of stand-in containers in a simulated shell. Nothing runs on the host.
//
// A run is a process with a root filesystem of its own, volumes that it may share with other runs of the thread,
// an environment, a host name and a pod address. What it writes is told as it is written; sleeps are on the cluster
// clock; wget, nc and nslookup go out through the sockets of the cluster, from the pod's own address.
//
// Guarantee: `shellExit` comes exactly once for each accepted run, after all its output. Output over the rate a run
// may write at slows the script down and is never dropped. A script that takes too much memory is killed, and no other.

import type { DnsAnswer, DnsQuestion } from '../../io/dns/index.js'
import type {
  ContainerTalk,
  ExecCommand,
  ExecResult,
  Mount,
  OpenedVolume,
  SignalName,
  TalkEnd,
  VolumeFile,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const shellPort: PortKind<ShellProtocol> = { name: 'shell' }

export type ShellSignal = Exclude<SignalName, 'SIGWINCH'>

export interface ShellProtocol {
  /** Makes a volume, or replaces the content of one. Volumes are known by name to every run of the thread. */
  volume(volume: ShellVolume): void
  /** As `volume`, for one that lasts. Refused with what is damaged, and what to do. */
  openVolume(volume: ShellVolume): OpenedVolume
  /** As `volume`, for a program of the host: answers a directory with its files. `confinesLinks`: no run makes a link that leads out of it. */
  directoryOf(wanted: { readonly volume: ShellVolume; readonly confinesLinks: boolean }): string
  removeVolume(volume: { readonly name: string }): void
  /** Makes the volume, if there is none, and sees to what is to be at that path of it. Refused: something else is there, or nothing. */
  provide(place: ProvidedPlace): void
  /** Makes a directory at a subPath if nothing is there. False: links lead from it to what is not below `base`, where the volume begins. */
  provideSubPath(place: { readonly volume: ShellVolume; readonly base: string; readonly subPath: string }): boolean
  /** How many bytes these volumes hold. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Null: no plain file of at most that size is there. */
  readVolumeFile(file: VolumeFile): Uint8Array | null
  /** Starts a process. Refused with `invalid`, `exists` (the id), `not found` (a volume, or the command) or `overloaded`. */
  run(run: ShellRun): void
  /** A command beside a run, in its filesystem and environment: what exec probes and `kubectl exec` do. `not found`: no such run. */
  exec(command: ShellExec): ExecResult
  /**
   * A command that somebody talks with while it runs. Its one item is the exit code. Refused with `not found`: no such run, or no such command.
   * Whoever closes it, or hangs up, ends the command.
   */
  converse(talk: ShellTalk): Stream<TalkEnd>
  /** As kill(2): handlers set by `trap` run; otherwise the process ends with 128 + the signal's number. False: no such run. */
  signal(signal: { readonly id: number; readonly signal: ShellSignal }): boolean
  /** While they are paused, the processes of the owner's runs stop at their next read, write or wait. They can still be killed. */
  setPaused(state: { readonly isPaused: boolean }): void
  /** A file of a run; null if there is none, or no such run. */
  readFile(file: { readonly id: number; readonly path: string }): Uint8Array | null
  /** How many bytes a run has added to its own root filesystem: what is in no volume. 0 if there is no such run. */
  written(run: { readonly id: number }): number
  /** What is at a path of a run, as it is at this moment and as its user sees it. Refused with what is wrong, as Go says it. */
  look(at: { readonly id: number; readonly path: string }): ShellEntry
  write(file: ShellWrite): void
  /** A program that a run called is over. What it wrote is its output, unless the owner has taken it already. */
  programEnded(end: ProgramEnd): void
  /** Whether this shell knows the command: `sh`, `sleep`, `cat`, ... */
  knows(command: { readonly name: string }): boolean
}

/** File contents by absolute path, or in a volume by relative path. A path that ends in a slash is a directory. */
export type ShellFiles = Readonly<Record<string, Uint8Array | string>>

export type ShellEntry = (
  | { readonly kind: 'file'; readonly bytes: Uint8Array }
  | { readonly kind: 'directory'; readonly names: readonly string[] } // Sorted.
) & { readonly mode: number; readonly uid: number; readonly gid: number }

/** A program's own write: by the run's user, with exactly that mode if the file is new. */
export interface ShellWrite {
  readonly id: number
  readonly path: string
  readonly bytes: Uint8Array
  readonly mode: number
}

/** Files have mode 0644 unless `modes` says otherwise. The `group` may write what is not projected. */
export interface ShellVolume extends Omit<VolumeFiles, 'of' | 'at' | 'kept' | 'isFrozen'> {
  readonly groupAt?: string // Only what is at that path belongs to the group.
  /** It lasts, and another thread of the machine has opened it: this one sees its directory as it sees a `folder`. */
  readonly isOfOtherThread?: boolean
  /** If there is one of that name already, it stays as it is. */
  readonly ifAbsent?: boolean
  /** Its files stand behind a link, `..data`, and are replaced all at once, as kubelet's atomic writer does it. */
  readonly isProjected?: boolean
}

export interface ProvidedPlace {
  readonly volume: ShellVolume
  readonly path: string
  /** As a hostPath has it; or of a filesystem: a block device is to be there, which is formatted if nobody has done that yet. */
  readonly type: string
  /** Where that filesystem is mounted. */
  readonly mountAt?: string
}

export type ShellMount = Mount

export interface ShellRun {
  readonly id: number // Chosen by the owner; may be used again once its exit was told.
  readonly argv: readonly string[] // `['sh', '-c', script, ...]`, or any command the shell knows.
  /** What its first process is called, if it only keeps the place of a program that is no run. */
  readonly standsFor?: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly hostname: string
  readonly podIp?: string // Bound by what it dials; default: any local address.
  readonly files?: ShellFiles
  readonly mounts?: readonly ShellMount[]
  /** The root filesystem cannot be written; what is mounted can, and /dev and /proc. */
  readonly readOnlyRoot?: boolean
  readonly readOnlyPaths?: readonly string[] // Paths in the root filesystem.
  /** The path of a file of its own, empty at first. What is in it at the end is told with the exit. */
  readonly lastWordsPath?: string
  /** The container's limit. The shell has one of its own, which holds if this is higher or absent. */
  readonly memoryBytesMax?: number
  readonly uid?: number
  readonly gid?: number
  readonly groups?: readonly number[] // Beside its own.
  readonly programs?: readonly string[] // Commands that are the owner's: `shellProgram` runs them.
  readonly seesOthers?: boolean // Its owner knows processes of other containers that it sees.
  readonly stdin?: boolean // It is open: who reads it waits for whoever talks with the run. Default: it is at its end.
  readonly stdinOnce?: boolean // Until the first who talked with it has gone.
  readonly tty?: boolean
}

/** Over its timeout the command is killed: code 137 and `timedOut`. */
export interface ShellExec extends ExecCommand {
  readonly id: number // The run's ID.
}

/** Without `argv` it is a talk with the run itself: what it writes from now on is told, and it reads what is said. */
export interface ShellTalk extends ContainerTalk {
  readonly id: number // The run's ID.
}

export interface ProgramCall {
  readonly id: number // The run's ID.
  readonly call: number
}

export interface CalledProgram {
  readonly argv: readonly string[]
  readonly cwd: string
  readonly env: Readonly<Record<string, string>> // What the shell has exported.
  readonly isExec: boolean // Somebody waits for what it writes.
}

export interface ProgramEnd extends ProgramCall {
  readonly code: number
  readonly stdout?: string
  readonly stderr?: string
}

export interface ShellExit {
  readonly id: number
  readonly code: number
  readonly signal?: ShellSignal
  readonly isOutOfMemory?: boolean
  readonly lastWords?: Uint8Array // The end of that file, `lastWordsBytesMax` at most.
}

/** What the owner must accept. Output and exit come as tells, `shellResolve` as an ask. */
export interface ShellOwner {
  shellOutput(output: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /** `signal`: it was ended by one it did not handle. */
  shellExit(exit: ShellExit): void
  /** A command of `ShellRun.programs`, until `programEnded`. */
  shellProgram(call: ProgramCall & CalledProgram): void
  /** Whoever called it gave it up: it is to end. */
  shellProgramStopped(call: ProgramCall): void
  /** A signal for the program that a run `standsFor`. */
  shellProgramSignal(to: { readonly id: number; readonly signal: ShellSignal }): void
  /** A fully qualified name (no final dot), looked up by run `id`. */
  shellResolve(query: DnsQuestion & { readonly id: number }): DnsAnswer
  /** Lists the processes that are visible to a run with `seesOthers`. */
  shellNeighbours(of: { readonly id: number }): readonly ContainerNeighbour[]
  /** False: there is no such process. */
  shellNeighbourSignal(to: { readonly id: number; readonly pid: number; readonly signal: ShellSignal }): boolean
}

/** A process of another container. */
export interface ContainerNeighbour {
  readonly pid: number
  readonly uid: number
  readonly command: string
}

export const execOutputBytesMax = 1 << 20
export const lastWordsBytesMax = 4096
