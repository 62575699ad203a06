// Defines the port that creates one node's pod sandboxes and runs their processes with the system's runc.
//
// The actor `MACHINE/runc` owns the port, and its container actors also use it. Everything that the port started is
// stopped when it closes.

import type {
  ContainerConfig,
  ContainerExit,
  ContainerReport,
  ContainerResources,
  ObservedUsage
} from '../../kubernetes/kubelet/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'
import type { ImageService, SandboxService, VolumeService } from '../runtime/index.js'

export const runcPort: PortKind<RuncProtocol> = { name: 'runc' }

/** A process is identified by its container's ID, or by the ID that was passed to `exec`. */
export interface RuncProtocol extends SandboxService, ImageService, VolumeService {
  /**
   * Starts a container, and replies once its program is running or has failed to start. It can reject with `unfit` or
   * `failed`.
   */
  start(config: ContainerConfig): ContainerStartResult
  /**
   * Streams all of a container's output, and then its exit. There is only one reader, and a slow reader blocks the
   * container.
   */
  output(container: ProcessRef): Stream<ProcessOutput>
  /** Starts another process in a container. Closing the stream kills the process. */
  exec(command: RuncExecRequest): Stream<ProcessOutput>
  /** Writes to a process's stdin, and replies when it can accept more. */
  write(input: ProcessRef & { readonly bytes: Uint8Array }): void
  endInput(process: ProcessRef): void
  resizeTerminal(size: ProcessRef & TerminalSize): void
  /**
   * Sends a signal, which defaults to the container's stop signal. An `exec` process is killed regardless of the
   * signal.
   */
  signal(signal: ProcessRef & { readonly name: string | undefined }): void
  resize(limits: ProcessRef & { readonly resources: ContainerResources }): void
  setPaused(state: ProcessRef & { readonly isPaused: boolean }): void
  work(container: ProcessRef): ObservedUsage
  /** Kills a container, and removes its files. */
  remove(container: ProcessRef): void
}

/** The messages that the port's owner must handle. */
export interface RuncOwner {
  /** The node's namespaces are gone, and every container with them. */
  nodeEnded(end: { readonly reason: string }): void
}

interface ProcessRef {
  readonly id: string
}

export interface ContainerStartResult extends Pick<ContainerReport, 'process' | 'events'> {
  /** The reason why the program failed to start, worded as in containerd. */
  readonly startError?: string
}

export interface RuncExecRequest extends ProcessRef {
  readonly container: string
  readonly argv: readonly string[]
  readonly tty: boolean
  readonly stdin: boolean
}

export interface TerminalSize {
  readonly columns: number
  readonly rows: number
}

export type ProcessOutput = { readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array } | ProcessExit

export interface ProcessExit extends Pick<ContainerExit, 'exitCode' | 'reason'> {
  readonly terminationMessage?: Uint8Array
}
