// Follows the speed of the control plane's first core, which on a shared host varies twofold within seconds. The probe
// knows nothing of the load, and takes a small part of that core.

import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'

const probePath = fileURLToPath(new URL('./speed-probe.js', import.meta.url))

export const probeCores = 0.02

class Speedometer {
  readonly #probe: ChildProcessByStdio<null, Readable, null>
  readonly #samplesMs: number[] = []

  constructor() {
    const command = ['--cpu-list', '0', process.execPath, '--single-threaded', probePath]
    this.#probe = spawn('taskset', command, { stdio: ['ignore', 'pipe', 'ignore'] })
    process.once('exit', () => this.#probe.kill())
    createInterface(this.#probe.stdout).on('line', line => this.#samplesMs.push(Number(line)))
  }

  /** Returns a function that gives the probe's typical time since this call. It ignores the probe's own collections. */
  start(): () => number {
    const first = this.#samplesMs.length
    return () => {
      const sorted = this.#samplesMs.slice(first).sort((a, b) => a - b)
      const kept = sorted.slice(0, Math.ceil(sorted.length * 0.85))
      return kept.reduce((sum, ms) => sum + ms, 0) / kept.length
    }
  }
}

/** One probe serves the whole process, so that it is always equally warm. */
export const speedometer = new Speedometer()
