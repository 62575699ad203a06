// Defines the port that runs a host program as a container. The program is trusted code, and runs as the cluster's
// user.
//
// Its process group is killed whenever the port's owner, the owner's thread or the cluster exits, and is paused while
// the thread is paused. After a successful `run`, `programExit` is sent exactly once, after all output.

import type {
  ContainerConfig,
  ContainerSession,
  ExecCommand,
  ExecResult,
  MovedPort,
  SessionResult,
  SignalName,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import type { ProgramImage } from '../../kubernetes/topology/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'

export const programPort: PortKind<ProgramProtocol> = { name: 'program' }

export interface ProgramProtocol {
  /**
   * Starts the program, or rejects with `failed` and a reason. The caller must first check permissions with
   * `checkProgramPermissions`.
   */
  run(run: ProgramRun): ProgramStarted
  /** Pauses or resumes all of the program's processes. */
  setPaused(state: { readonly isPaused: boolean }): void
  /** As in a container, SIGKILL goes to all processes, and any other signal only to the main process. */
  signal(signal: { readonly name: SignalName }): void
  /** Replaces the files of the given volumes. */
  refresh(volumes: readonly VolumeFiles[]): void
  /** Runs a command on the host with the program's environment. */
  exec(command: ExecCommand): ExecResult
  /** Runs an interactive command. It uses pipes and never a terminal. Closing the stream kills the command. */
  converse(session: ContainerSession): Stream<SessionResult>
}

export interface ProgramRun {
  readonly program: ProgramImage
  readonly config: ContainerConfig
  /** The host directory of each writable volume, by volume name. */
  readonly folders: Readonly<Record<string, string>>
}

export interface ProgramStarted {
  readonly moved: readonly MovedPort[]
  /** Messages to show to the user. */
  readonly notes: readonly string[]
}

/** The messages that the port's owner must handle. */
export interface ProgramOwner {
  /** Delivers output. The program's pipe is not read again until the owner replies. */
  programOutput(output: { readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /**
   * Reports the exit. `signal` is the number of the signal that killed the program, and `lastWords` is its termination
   * message.
   */
  programExit(exit: { readonly code: number; readonly signal?: number; readonly lastWords?: Uint8Array }): void
  /** Resolves a host name as the pod would. */
  programResolve(query: { readonly name: string }): readonly string[]
}
