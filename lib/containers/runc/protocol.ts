// runc: a port that makes the sandboxes of one node and runs their processes by the system's runc.
//
// The actor `MACHINE/runc` owns it, and the actors of its containers use it too. All that it started ends with it.

import type { ContainerConfig, ContainerExit, ContainerReport, ContainerResources, Work } from '../../kubernetes/kubelet/index.js'
import type { PortKind, Stream } from '../../runtime/actor/index.js'
import type { ImageService, SandboxService, VolumeService } from '../runtime/index.js'

export const runcPort: PortKind<RuncProtocol> = { name: 'runc' }

/** A process is named by the id of its container, or by the one that `exec` was given. */
export interface RuncProtocol extends SandboxService, ImageService, VolumeService {
  /** Answered when its program runs, or could not be started. Refused `unfit` or `failed`. */
  start(config: ContainerConfig): Started
  /** What a container writes from its start on, and then its exit. It has one reader; the container waits for a slow one. */
  output(container: Named): Stream<Output>
  /** Starts another process in a container. Whoever closes the stream kills it. */
  exec(command: Exec): Stream<Output>
  /** Answered when the process has room for more. */
  write(input: Named & { readonly bytes: Uint8Array }): void
  endInput(process: Named): void
  resizeTerminal(size: Named & TerminalSize): void
  /** Undefined: the container's stop signal. A command of `exec` is killed, whatever the name. */
  signal(signal: Named & { readonly name: string | undefined }): void
  resize(limits: Named & { readonly resources: ContainerResources }): void
  setPaused(state: Named & { readonly isPaused: boolean }): void
  work(container: Named): Work
  /** Kills a container, and removes its files. */
  remove(container: Named): void
}

/** What the owner must accept. */
export interface RuncOwner {
  /** The node's namespaces are gone, and every container with them. */
  nodeEnded(end: { readonly reason: string }): void
}

interface Named {
  readonly id: string
}

export interface Started extends Pick<ContainerReport, 'process' | 'events'> {
  /** Why its program does not run, in containerd's words. */
  readonly startError?: string
}

export interface Exec extends Named {
  readonly container: string
  readonly argv: readonly string[]
  readonly tty: boolean
  readonly stdin: boolean
}

export interface TerminalSize {
  readonly columns: number
  readonly rows: number
}

export type Output = { readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array } | ProcessExit

export interface ProcessExit extends Pick<ContainerExit, 'exitCode' | 'reason'> {
  readonly terminationMessage?: Uint8Array
}
