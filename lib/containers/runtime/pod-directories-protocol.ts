// Defines the I/O port for the directories that pods have on their node's disk. They hold container logs and emptyDirs,
// and outlast a restart of the node.

import type { ContainerConfig, LogOptions, RunOnDisk } from '../../kubernetes/kubelet/index.js'
import type { Context, PortKind, Stream } from '../../runtime/actor/index.js'
import type { LogBuffer, LogLine } from './log-buffer.js'

export const podDiskPort: PortKind<PodDiskProtocol> = { name: 'pod-disk' }

export interface PodDiskProtocol {
  /**
   * Creates a log for the calling container, to which `appendLog` then writes. It removes that container's older logs,
   * except the previous one.
   */
  createLog(container: RunOnDisk & { readonly uid: string }): void
  appendLog(lines: readonly LogLine[]): void
  /**
   * Streams the log as it currently is on disk, without following it. Rejects with `not found` if there is no such log.
   */
  readLog(log: { readonly id: string; readonly options: LogOptions }): Stream<Uint8Array>
  list(): readonly PodOnDisk[]
  removePod(pod: { readonly uid: string }): void
}

export interface PodOnDisk {
  readonly uid: string
  /** The containers that have a log. */
  readonly runs: readonly RunOnDisk[]
}

/** Copies the log of one container to the disk. */
export class LogWriter {
  readonly #ctx: Pick<Context<unknown>, 'tell' | 'port'>
  readonly #log: LogBuffer
  #next = 0

  constructor(
    ctx: Pick<Context<unknown>, 'tell' | 'port'>,
    { id, name, attempt, pod }: ContainerConfig,
    log: LogBuffer
  ) {
    this.#ctx = ctx
    this.#log = log
    ctx.tell(ctx.port(podDiskPort), 'createLog', { id, name, attempt, uid: pod.uid })
  }

  /** The actor calls this after each batch of messages, so a busy container writes many lines at once. */
  flush(): void {
    if (this.#next === this.#log.end) return
    const { lines, next } = this.#log.read(this.#next, Number.POSITIVE_INFINITY)
    this.#next = next
    this.#ctx.tell(this.#ctx.port(podDiskPort), 'appendLog', lines)
  }
}
