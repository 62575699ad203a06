// Collects the coverage data of a Go operator that was built with `-cover`.
//
// Each process writes to its own folder, which every start empties. The counters are merged in memory, so the disk
// holds two files for each binary however many runs there are. A problem with the data becomes a notice, and never
// changes the verdict.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { writePrivateFile } from '../../../../tools/findings/node/index.js'
import { type Program, terminate } from '../../../index.js'
import {
  addGoCounters,
  type Coverage,
  encodeGoCounters,
  type GoCounters,
  type GoMetadata,
  parseGoMetadata,
  summarizeCoverage
} from '../../analysis/index.js'
import { GoSources } from './go-sources.js'

interface Binary extends GoMetadata {
  readonly bytes: Uint8Array
  counters: GoCounters
}

export interface CoverageOptions {
  /** The path of the operator's program. */
  readonly program: string
  readonly out?: string | undefined
  /** The GOCOVERDIR that the user has set. The data is added to what it holds. */
  readonly userFolder?: string | undefined
}

export const coverageEnv = { GOCOVERDIR: '{dir}' }

const graceMs = 5_000
/** After this many stops in a row that time out without data, the operator is killed at once like any other. */
const timeoutsMax = 3
const binariesMax = 8
const fileBytesMax = 64 << 20
const metadataName = /^covmeta\.[0-9a-f]{32}$/
const countersName = /^covcounters\.([0-9a-f]{32})\.\d+\.\d+$/

export class CoverageCollector {
  /** Whether a process wrote metadata, as an instrumented one does when it starts. */
  isInstrumented = false
  readonly #binaries = new Map<string, Binary>()
  #processes = 0
  #stops = 0
  #stopsWithoutData = 0
  #timeouts = 0
  #readError: string | undefined

  /**
   * Lets an instrumented process exit, because only then does it write its counters. It leaves any other process alone.
   */
  async stop(program: Pick<Program, 'pid' | 'dir' | typeof terminate>): Promise<void> {
    if (program.pid === undefined || !namesIn(program.dir).some(name => metadataName.test(name))) return
    const isWorthWaiting = this.#timeouts < timeoutsMax
    const hasExited = isWorthWaiting && (await program[terminate](graceMs))
    this.#stops++
    if (this.collect(program.dir)) this.#timeouts = 0
    else {
      this.#stopsWithoutData++
      if (!hasExited) this.#timeouts++
    }
  }

  /** Takes the counters out of the folder, and returns whether it had any. */
  collect(folder: string): boolean {
    const names = namesIn(folder)
    this.isInstrumented ||= names.some(name => metadataName.test(name))
    const files = names.map(name => countersName.exec(name)).filter(match => match !== null)
    for (const [name, hash = ''] of files) {
      try {
        const binary = this.#binaries.get(hash) ?? this.#addBinary(folder, hash)
        binary.counters = addGoCounters(binary.counters, readBounded(join(folder, name)), binary)
        this.#processes++
        fs.rmSync(join(folder, name))
      } catch (error) {
        this.#readError ??= `A coverage file could not be read: ${(error as Error).message}.`
      }
    }
    return files.length > 0
  }

  /** Saves the data and summarizes it. */
  finish(options: CoverageOptions, notify: (text: string) => void): Coverage | undefined {
    if (this.#readError !== undefined) notify(this.#readError)
    if (this.#stopsWithoutData > 0 || (this.isInstrumented && this.#processes === 0 && !this.#readError))
      notify(this.#describeLoss())
    if (!this.isInstrumented && options.userFolder)
      notify('GOCOVERDIR is set, but the operator wrote no coverage data. Build it with `go build -cover`.')
    if (this.#processes === 0) return undefined
    const directory = this.#save(options, notify)
    const sources = new GoSources(options.program)
    const summary = summarizeCoverage(
      [...this.#binaries.values()].map(({ functions, counters }) => ({
        functions: functions.filter(each => !sources.isGenerated(each)),
        counters
      }))
    )
    if (sources.isIncomplete)
      notify(
        "Some Go sources were not found, so the coverage recognizes generated files by their paths. Run kabuki in the operator's module."
      )
    if (summary.statements > 0)
      return { ...summary, processes: this.#processes, ...(directory !== undefined && { directory }) }
    notify("The coverage data has only generated code. Add the operator's packages to -coverpkg.")
    return undefined
  }

  #describeLoss(): string {
    const when = this.#processes === 0 ? '' : ` at the end of ${this.#stopsWithoutData} of ${this.#stops} runs`
    const advice = `It must handle SIGTERM, which Windows lacks, and exit within ${graceMs / 1_000} s. A script must start it with \`exec\`.`
    return `The operator was built with -cover, but wrote no coverage data${when}. ${advice}`
  }

  #addBinary(folder: string, hash: string): Binary {
    if (this.#binaries.size >= binariesMax)
      throw new Error(`the operator runs more than ${binariesMax} instrumented programs`)
    const bytes = readBounded(join(folder, `covmeta.${hash}`))
    const binary = { ...parseGoMetadata(bytes), bytes, counters: new Map() }
    this.#binaries.set(hash, binary)
    return binary
  }

  #save({ out, userFolder }: CoverageOptions, notify: (text: string) => void): string | undefined {
    const folder = userFolder || (out === undefined ? undefined : join(out, 'coverage'))
    if (folder === undefined) return undefined
    try {
      const outdated = userFolder
        ? []
        : namesIn(folder).filter(name => metadataName.test(name) || countersName.test(name))
      for (const name of outdated) fs.rmSync(join(folder, name), { force: true })
      for (const [hash, binary] of this.#binaries) {
        writePrivateFile(join(folder, `covmeta.${hash}`), binary.bytes)
        writePrivateFile(
          join(folder, `covcounters.${hash}.${process.pid}.${Date.now()}`),
          encodeGoCounters(binary.counters, binary)
        )
      }
      return folder
    } catch (error) {
      notify(`Could not write the coverage data to ${folder}: ${(error as Error).message}`)
      return undefined
    }
  }
}

function readBounded(file: string): Uint8Array {
  if (fs.statSync(file).size > fileBytesMax) throw new Error(`it is larger than ${fileBytesMax >> 20} MiB`)
  return fs.readFileSync(file)
}

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder)
  } catch {
    return []
  }
}
