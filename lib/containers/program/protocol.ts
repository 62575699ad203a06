// program: a port that runs a program of the host as one container. Trusted code: it runs as the user who runs the cluster.
//
// Guarantee: its process group ends with the owner, with the owner's thread and with the cluster, however these end, and holds still
// while the thread does. `programExit` comes once for an accepted run, after all its output.

import type {
  ContainerConfig,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  MovedPort,
  SignalName,
  TalkEnd,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'
import type { ProgramImage } from './image.js'

export const programPort: PortKind<ProgramProtocol> = { name: 'program' }

export interface ProgramProtocol {
  /** Starts it. It checks no rights: `refusalToRun` does. Refused `failed`, with why. */
  run(run: ProgramRun): ProgramStarted
  /** Stops or continues all of its processes. */
  setPaused(state: { readonly isPaused: boolean }): void
  /** SIGKILL goes to all of its processes, any other to the first, as in a container. */
  signal(signal: { readonly name: SignalName }): void
  /** Volumes of it have other files from now on. */
  refresh(volumes: readonly VolumeFiles[]): void
  /** A command of the host, with the program's environment. */
  exec(command: ExecCommand): ExecResult
  /** The same for a command that somebody talks with. It has pipes, never a terminal. Whoever closes the stream ends it. */
  converse(talk: ContainerTalk): Stream<TalkEnd>
}

export interface ProgramRun {
  readonly program: ProgramImage
  readonly config: ContainerConfig
  /** Directories of the host for the volumes that containers write to, by name. */
  readonly folders: Readonly<Record<string, string>>
}

export interface ProgramStarted {
  readonly moved: readonly MovedPort[]
  /** What its user should know. */
  readonly notes: readonly string[]
}

/** What an owner must accept. */
export interface ProgramOwner {
  /** The program's pipe is not read until this is answered. */
  programOutput(output: { readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  /** `signal`: the number of the one that ended it. `lastWords`: its termination message. */
  programExit(exit: { readonly code: number; readonly signal?: number; readonly lastWords?: Uint8Array }): void
  /** The addresses of a name, as the pod finds them. */
  programResolve(query: { readonly name: string }): readonly string[]
}
