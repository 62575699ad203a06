// Keeps one of upstream's programs running on an emulated machine. It restarts a second after it exits, unless a fault
// holds it down.

import { setTimeout as sleep } from 'node:timers/promises'
import type { LabProgram, Machine } from '../../../../build/emulated-machines/index.js'

const restartMs = 1000
const logCharsMax = 600

export class UpstreamService {
  readonly machine: Machine
  readonly #command: readonly string[]
  #program: LabProgram | undefined
  #isWanted = false

  constructor(machine: Machine, command: readonly string[]) {
    this.machine = machine
    this.#command = command
    this.start()
  }

  get pid(): number | undefined {
    return this.#program?.pid
  }

  get recentLog(): string {
    return this.#program?.stderr.slice(-logCharsMax) ?? ''
  }

  /** Starts the program, or resumes it if it is paused. */
  start(): void {
    this.#isWanted = true
    if (this.#program !== undefined) this.#program.signal('SIGCONT')
    else this.#run()
  }

  /** Resolves when the program has exited. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#isWanted = false
    await this.#program?.stop(signal)
  }

  signal(signal: NodeJS.Signals): void {
    this.#program?.signal(signal)
  }

  async #run(): Promise<void> {
    this.#program = this.machine.start(this.#command)
    await this.#program.ended
    this.#program = undefined
    await sleep(restartMs)
    if (this.#isWanted && this.#program === undefined) this.#run()
  }
}
