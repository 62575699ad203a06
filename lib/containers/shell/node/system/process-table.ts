// ProcessTable: the processes of one container, and what they share: their share of the thread, and their memory.
//
// Guarantee: whatever a script does, the other containers of the thread go on. It computes for a quarter of the time at most, has a bounded
// number of processes, and is killed when what it holds passes its limit.

import type { Network } from '../../../../io/network/index.js'
import type { CalledProgram, ShellRun } from '../../index.js'
import type { OwnerAsks } from '../owner-asks.js'
import { Failure } from './failures.js'
import type { Process, Program } from './process.js'
import type { Stream } from './streams.js'

export interface ProgramResult {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/** What processes need of the world outside their container. */
export interface ProcessHost {
  readonly run: ShellRun
  readonly owner: OwnerAsks
  readonly network: Network
  readonly machine: string
  /** The programs that the shell has, by name. */
  readonly programs: ReadonlyMap<string, Program>
  clusterMs(): number
  /** What to wait for, if the container is paused. */
  resumed(): Promise<void> | undefined
  /** Waits on the cluster's clock, or until the signal aborts. */
  sleep(delayMs: number, signal: AbortSignal): Promise<void>
  /** Runs a program of the image. */
  call(program: CalledProgram, signal: AbortSignal): Promise<ProgramResult>
}

/** The container's own command with all that it starts, or the command of one exec. */
export interface Session {
  readonly terminal: Stream | undefined
  /** The shells that have shown a prompt at the terminal, the newest last. */
  prompts: readonly Process[]
  /** Somebody waits for its output, which therefore is not the container's log. */
  readonly isExec: boolean
  /** Why it was killed for its memory. */
  outOfMemory?: string
}

/** Where a container's own processes are counted from, if it sees those of others. */
const sharedPids = 5000
const processesMax = 512
const burstMs = 5 // A container computes this long,
const restMs = 15 // and then waits this long.
/** What the scripts of one container may hold, whatever its limit is. */
const containerBytesMax = 128 << 20
/** What those of all containers of a thread may hold together. */
const threadBytesMax = 256 << 20

const tables = new Set<ProcessTable>()
let threadBytes = 0

export class ProcessTable {
  readonly host: ProcessHost
  readonly firstPid: number
  readonly isBusyBox: boolean
  readonly #processes = new Map<number, Process>()
  readonly #bytesMax: number
  #pidLast: number
  #bytes = 0
  #burstSinceMs: number | undefined
  #rest: Promise<void> | undefined

  constructor(host: ProcessHost) {
    this.host = host
    this.#pidLast = host.run.seesOthers === true ? sharedPids : 0
    this.firstPid = this.#pidLast + 1
    this.isBusyBox = !/^ID=(debian|ubuntu)$/m.test(String(host.run.files?.['/etc/os-release']))
    this.#bytesMax = Math.min(host.run.memoryBytesMax || containerBytesMax, containerBytesMax)
  }

  get(pid: number): Process | undefined {
    return this.#processes.get(pid)
  }

  all(): readonly Process[] {
    return [...this.#processes.values()]
  }

  /** Gives it a process id. */
  add(process: Process): number {
    if (this.#processes.size >= processesMax) throw new Failure(`can't fork: a container may have ${processesMax} processes`, 2)
    this.#processes.set(++this.#pidLast, process)
    tables.add(this)
    return this.#pidLast
  }

  /** When the first process ends, the kernel kills all others. */
  remove({ pid }: Process): void {
    this.#processes.delete(pid)
    if (pid === this.firstPid) for (const other of this.all()) other.kill('KILL')
    if (this.#processes.size === 0) tables.delete(this)
  }

  killSession(session: Session): void {
    for (const process of this.all()) if (process.session === session) process.kill('KILL')
  }

  /** What to wait for, if the container has had its share of the thread. */
  rest(): Promise<void> | undefined {
    if (this.#rest !== undefined) return this.#rest
    if (this.#burstSinceMs === undefined) {
      this.#burstSinceMs = performance.now()
      setImmediate(() => {
        this.#burstSinceMs = undefined
      })
    } else if (performance.now() - this.#burstSinceMs > burstMs) {
      this.#rest = new Promise(resolve =>
        setTimeout(() => {
          this.#rest = undefined
          resolve()
        }, restMs)
      )
    }
    return this.#rest
  }

  /** Counts bytes that a process takes, or gives back. Over a limit a session is killed, which may be another container's. */
  account(process: Process, bytes: number): void {
    this.#bytes += bytes
    threadBytes += bytes
    if (bytes <= 0) return
    if (this.#bytes > this.#bytesMax) {
      const whose = this.#bytesMax < containerBytesMax ? "the container's limit" : "what kabuki's simulated shell allows"
      this.#killFor(process.session, `it took more than ${Math.ceil(this.#bytesMax / 2 ** 20)} MiB, ${whose}`)
    } else if (threadBytes > threadBytesMax) {
      const largest = [...tables].reduce((one, other) => (other.#bytes > one.#bytes ? other : one))
      const { session } = largest.all().reduce((one, other) => (other.heldBytes > one.heldBytes ? other : one))
      largest.#killFor(session, `the shells of its node took more than ${threadBytesMax >> 20} MiB, and this one the most`)
    }
  }

  #killFor(session: Session, why: string): void {
    session.outOfMemory = `Out of memory: the script was killed: ${why}`
    this.killSession(session)
  }
}
