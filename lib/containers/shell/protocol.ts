// The protocol of the port that runs the commands of stand-in containers in a simulated shell. Nothing runs on the
// host.
//
// A "run" is a process with its own root filesystem, environment, hostname and pod address. It can share volumes with
// other runs on the same thread. Its output is sent to the port's owner as it is written. Sleeps use the cluster clock.
// wget, nc and nslookup use the cluster's sockets, with the pod's address as the source.
//
// `shellExit` is sent exactly once for each accepted run, after all of its output. A script that exceeds the output
// rate limit is slowed down, and no output is dropped. A script that uses too much memory is killed without affecting
// the others.

import type { DnsQuestion, DnsResponse } from '../../io/dns/index.js'
import type {
  ContainerSession,
  ExecCommand,
  ExecResult,
  Mount,
  OpenedVolume,
  SessionResult,
  SignalName,
  VolumeFile,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const shellPort: PortKind<ShellProtocol> = { name: 'shell' }

export type ShellSignal = Exclude<SignalName, 'SIGWINCH'>

export interface ShellProtocol {
  /** Creates a volume or replaces its content. Every run on the thread can refer to a volume by name. */
  volume(volume: ShellVolume): void
  /**
   * Like `volume`, but for a persistent volume. If the volume is damaged, the rejection describes the damage and how to
   * fix it.
   */
  openVolume(volume: ShellVolume): OpenedVolume
  /**
   * Like `volume`, but returns a host directory with the volume's files, for use by a host program. With
   * `confinesLinks`, runs cannot create symlinks that point outside it.
   */
  directoryOf(request: { readonly volume: ShellVolume; readonly confinesLinks: boolean }): string
  removeVolume(volume: { readonly name: string }): void
  /**
   * Creates the volume if necessary, and then checks or creates the requested path in it. Rejects if the path is
   * missing or has the wrong type.
   */
  provide(request: VolumePathRequest): void
  /**
   * Creates a directory at a subPath if it does not exist. Returns false if symlinks lead outside `base`, the root of
   * the volume.
   */
  provideSubPath(request: { readonly volume: ShellVolume; readonly base: string; readonly subPath: string }): boolean
  /** Returns the size of each volume in bytes. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Returns null if the path is not a regular file or exceeds the size limit. */
  readVolumeFile(file: VolumeFile): Uint8Array | null
  /**
   * Starts a process. Rejects with `invalid`, `exists` (the ID is in use), `not found` (a volume or the command is
   * missing) or `overloaded`.
   */
  run(run: ShellRun): void
  /**
   * Runs a command in the filesystem and environment of a run, as exec probes and `kubectl exec` do. Rejects with
   * `not found` if there is no such run.
   */
  exec(command: ShellExec): ExecResult
  /**
   * Starts an interactive session. The stream's only item is the exit code. Rejects with `not found` if the run or the
   * command does not exist. The command is terminated if the stream is closed or the client disconnects.
   */
  converse(request: ShellSessionRequest): Stream<SessionResult>
  /**
   * Sends a signal, like kill(2). Unless a `trap` handles it, the process exits with 128 plus the signal number.
   * Returns false if there is no such run, or if it is a PID 1, which ignores a signal that it does not handle.
   */
  signal(signal: { readonly id: number; readonly signal: ShellSignal }): boolean
  /**
   * While they are paused, the processes of the owner's runs stop at their next read, write or wait. They can still be
   * killed.
   */
  setPaused(state: { readonly isPaused: boolean }): void
  /** Reads a file of a run. Returns null if the file or the run does not exist. */
  readFile(file: { readonly id: number; readonly path: string }): Uint8Array | null
  /**
   * Returns how many bytes a run has added to its root filesystem, excluding volumes. Returns 0 if there is no such
   * run.
   */
  written(run: { readonly id: number }): number
  /**
   * Reads the file or directory at a path, with the permissions of the run's user. A rejection carries the error
   * message that Go would give.
   */
  look(location: { readonly id: number; readonly path: string }): ShellFileEntry
  write(file: ShellWrite): void
  /**
   * Reports that a program requested with `shellProgram` has exited. It carries any output that the owner has not
   * already handled itself.
   */
  programEnded(end: ProgramEnd): void
  /** Returns whether the shell implements a command, such as `sh`, `sleep` or `cat`. */
  knows(command: { readonly name: string }): boolean
}

/**
 * File contents, keyed by absolute path, or by relative path in a volume. A path that ends in a slash is a directory.
 */
export type ShellFiles = Readonly<Record<string, Uint8Array | string>>

export type ShellFileEntry = (
  | { readonly kind: 'file'; readonly bytes: Uint8Array }
  | { readonly kind: 'directory'; readonly names: readonly string[] } // The names are sorted.
) & { readonly mode: number; readonly uid: number; readonly gid: number }

/** A file write on behalf of an image's program. It is done as the run's user, and a new file gets exactly `mode`. */
export interface ShellWrite {
  readonly id: number
  readonly path: string
  readonly bytes: Uint8Array
  readonly mode: number
}

/** Files have mode 0644 unless `modes` overrides it. The `group` has write access unless the volume is projected. */
export interface ShellVolume extends Omit<VolumeFiles, 'of' | 'at' | 'kept' | 'isFrozen'> {
  readonly groupAt?: string // If set, the group owns only the files under this path.
  /**
   * True for a persistent volume that another thread of the machine has opened. This thread accesses its directory in
   * the same way as a `folder`.
   */
  readonly isOfOtherThread?: boolean
  /** If true, an existing volume with this name is left unchanged. */
  readonly ifAbsent?: boolean
  /**
   * If true, the files are reached through a `..data` symlink and are replaced atomically, as by the kubelet's atomic
   * writer.
   */
  readonly isProjected?: boolean
}

export interface VolumePathRequest {
  readonly volume: ShellVolume
  readonly path: string
  /**
   * Either a hostPath type or a filesystem type. A filesystem type requires a block device at the path, which is
   * formatted if necessary.
   */
  readonly type: string
  /** Where to mount the block device's filesystem. */
  readonly mountAt?: string
}

export type ShellMount = Mount

export interface ShellRun {
  readonly id: number // The owner chooses the ID, and may reuse it once the run's exit has been reported.
  readonly argv: readonly string[] // Either `['sh', '-c', script, ...]` or any other command that the shell implements.
  /**
   * The command line to display for the first process, if that process is only a placeholder for a program that runs
   * outside the shell.
   */
  readonly standsFor?: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly hostname: string
  readonly podIp?: string // The source address of outgoing connections. By default, any local address is used.
  readonly files?: ShellFiles
  readonly mounts?: readonly ShellMount[]
  /** Makes the root filesystem read-only. Mounts, /dev and /proc stay writable. */
  readonly readOnlyRoot?: boolean
  readonly readOnlyPaths?: readonly string[] // Paths in the root filesystem.
  /** The path of the termination message file. It starts out empty, and its final content is reported with the exit. */
  readonly lastWordsPath?: string
  /** The container's memory limit. The shell's own limit applies if this one is higher or absent. */
  readonly memoryBytesMax?: number
  readonly uid?: number
  readonly gid?: number
  readonly groups?: readonly number[] // The supplementary groups.
  readonly programs?: readonly string[] // The commands that the owner implements. They are run through `shellProgram`.
  readonly seesOthers?: boolean // If true, the run can see processes of other containers, which the owner lists.
  /** Keeps stdin open, so that reads wait for an attached client. By default, stdin is at end of file. */
  readonly stdin?: boolean
  readonly stdinOnce?: boolean // Closes stdin when the first attached client disconnects.
  readonly tty?: boolean
}

/** A command that exceeds its timeout is killed, and the result has code 137 and `timedOut`. */
export interface ShellExec extends ExecCommand {
  readonly id: number // The run's ID.
}

/**
 * A request for an exec session. Without `argv`, the client attaches to the run itself, receives its further output and
 * feeds its stdin.
 */
export interface ShellSessionRequest extends ContainerSession {
  readonly id: number // The run's ID.
}

export interface ProgramCall {
  readonly id: number // The run's ID.
  readonly call: number
}

export interface ProgramInvocation {
  readonly argv: readonly string[]
  readonly cwd: string
  readonly env: Readonly<Record<string, string>> // The variables that the shell has exported.
  readonly isExec: boolean // True if the output goes to an exec client rather than to the container's log.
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
  readonly lastWords?: Uint8Array // The last `terminationMessageBytesMax` bytes of the termination message file.
}

/**
 * The messages that the port's owner must accept. Output and exits are sent with `tell`, and `shellResolve` with `ask`.
 */
export interface ShellOwner {
  shellOutput(output: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /** Reports that a run has exited. `signal` is set if an unhandled signal killed it. */
  shellExit(exit: ShellExit): void
  /** Asks the owner to run a command from `ShellRun.programs`. The owner reports its exit with `programEnded`. */
  shellProgram(call: ProgramCall & ProgramInvocation): void
  /** Asks the owner to stop a program because the calling process has ended. */
  shellProgramStopped(call: ProgramCall): void
  /** Delivers a signal to the program for which the run is a placeholder (see `standsFor`). */
  shellProgramSignal(target: { readonly id: number; readonly signal: ShellSignal }): void
  /** Resolves a fully qualified name, without the final dot, for the run with this `id`. */
  shellResolve(query: DnsQuestion & { readonly id: number }): DnsResponse
  /** Lists the processes that are visible to a run with `seesOthers`. */
  shellNeighbours(run: { readonly id: number }): readonly ContainerNeighbour[]
  /** Sends a signal to a process of another container. Returns false if there is no such process. */
  shellNeighbourSignal(target: { readonly id: number; readonly pid: number; readonly signal: ShellSignal }): boolean
}

/** A process of another container. */
export interface ContainerNeighbour {
  readonly pid: number
  readonly uid: number
  readonly command: string
}

export const execOutputBytesMax = 1 << 20
export const terminationMessageBytesMax = 4096
