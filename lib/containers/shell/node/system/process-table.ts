// Tracks the processes of one container, and limits their combined CPU time and memory.
//
// The limits keep a script from blocking the other containers on the thread. A busy container is throttled to about a
// quarter of the time, and the number of its processes is bounded. A script is killed when it exceeds the memory limit.

import type { Network } from '../../../../io/network/index.js'
import type { ProgramInvocation, ShellRun } from '../../index.js'
import type { OwnerClient } from '../dns-and-process-requests.js'
import { ProgramError } from './errors.js'
import type { Process, Program } from './process.js'
import type { Stream } from './streams.js'

export interface ProgramResult {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/** The services that processes need from outside their container. */
export interface ProcessHost {
  readonly run: ShellRun
  readonly owner: OwnerClient
  readonly network: Network
  readonly machine: string
  /** The programs that the shell has, by name. */
  readonly programs: ReadonlyMap<string, Program>
  clusterMs(): number
  /** If the container is paused, returns a promise that resolves when it is resumed. */
  resumed(): Promise<void> | undefined
  /** Waits on the cluster's clock, or until the signal aborts. */
  sleep(delayMs: number, signal: AbortSignal): Promise<void>
  /** Runs a program of the image. */
  call(program: ProgramInvocation, signal: AbortSignal): Promise<ProgramResult>
}

/** A session consists of the container's main command, or one exec command, and all of its descendants. */
export interface ProcessSession {
  readonly terminal: Stream | undefined
  /** The shells that have displayed a prompt on the terminal, oldest first. */
  interactiveShells: readonly Process[]
  /** True for an exec, whose output goes to a client rather than to the container's log. */
  readonly isExec: boolean
  /** The message to print if the session was killed for using too much memory. */
  oomMessage?: string
}

/** A container's PIDs start above this number if it can see the processes of other containers. */
const sharedNamespacePidBase = 5000
const processesMax = 512
const burstMs = 5 // How long a container may run without yielding.
const throttleMs = 15 // How long a container must wait after a full burst.
/** The maximum memory for the scripts of one container, even if the container's limit is higher. */
const containerBytesMax = 128 << 20
/** The maximum memory for the scripts of all containers on a thread. */
const threadBytesMax = 256 << 20

const tables = new Set<ProcessTable>()
let threadBytes = 0

export class ProcessTable {
  readonly host: ProcessHost
  readonly firstPid: number
  readonly isBusyBox: boolean
  readonly #processes = new Map<number, Process>()
  readonly #bytesMax: number
  #lastPid: number
  #bytes = 0
  #burstSinceMs: number | undefined
  #throttled: Promise<void> | undefined

  constructor(host: ProcessHost) {
    this.host = host
    this.#lastPid = host.run.seesOthers === true ? sharedNamespacePidBase : 0
    this.firstPid = this.#lastPid + 1
    this.isBusyBox = !/^ID=(debian|ubuntu)$/m.test(String(host.run.files?.['/etc/os-release']))
    this.#bytesMax = Math.min(host.run.memoryBytesMax || containerBytesMax, containerBytesMax)
  }

  get(pid: number): Process | undefined {
    return this.#processes.get(pid)
  }

  all(): readonly Process[] {
    return [...this.#processes.values()]
  }

  /** Registers a process and returns its new PID. */
  add(process: Process): number {
    if (this.#processes.size >= processesMax)
      throw new ProgramError(`can't fork: a container may have ${processesMax} processes`, 2)
    this.#processes.set(++this.#lastPid, process)
    tables.add(this)
    return this.#lastPid
  }

  /**
   * Unregisters a process. If it is the container's first process, all others are killed, as in a Linux PID namespace.
   */
  remove({ pid }: Process): void {
    this.#processes.delete(pid)
    if (pid === this.firstPid) for (const other of this.all()) other.kill('KILL')
    if (this.#processes.size === 0) tables.delete(this)
  }

  killSession(session: ProcessSession): void {
    for (const process of this.all()) if (process.session === session) process.kill('KILL')
  }

  /** Returns a promise to wait for if the container has used up its time slice. */
  throttle(): Promise<void> | undefined {
    if (this.#throttled !== undefined) return this.#throttled
    if (this.#burstSinceMs === undefined) {
      this.#burstSinceMs = performance.now()
      setImmediate(() => {
        this.#burstSinceMs = undefined
      })
    } else if (performance.now() - this.#burstSinceMs > burstMs) {
      this.#throttled = new Promise(resolve =>
        setTimeout(() => {
          this.#throttled = undefined
          resolve()
        }, throttleMs)
      )
    }
    return this.#throttled
  }

  /**
   * Records memory that a process allocates, or frees if `bytes` is negative. Exceeding a limit kills a session, which
   * may belong to another container.
   */
  accountMemory(process: Process, bytes: number): void {
    this.#bytes += bytes
    threadBytes += bytes
    if (bytes <= 0) return
    if (this.#bytes > this.#bytesMax) {
      const limitName =
        this.#bytesMax < containerBytesMax ? "the container's limit" : "what kabuki's simulated shell allows"
      this.#oomKill(process.session, `it took more than ${Math.ceil(this.#bytesMax / 2 ** 20)} MiB, ${limitName}`)
    } else if (threadBytes > threadBytesMax) {
      const largest = tables.values().reduce((max, other) => (other.#bytes > max.#bytes ? other : max))
      const { session } = largest.all().reduce((max, other) => (other.memoryBytes > max.memoryBytes ? other : max))
      largest.#oomKill(
        session,
        `the shells of its node took more than ${threadBytesMax >> 20} MiB, and this one the most`
      )
    }
  }

  #oomKill(session: ProcessSession, reason: string): void {
    session.oomMessage = `Out of memory: the script was killed: ${reason}`
    this.killSession(session)
  }
}
