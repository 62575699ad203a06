// Caches the reference runs in a file, so that the next exploration with the same input need not learn them again.
//
// The runs contain Secret values, so only the user can read the folder and its files. If the cache cannot be used, the
// exploration merely takes longer.

import { createHash, type Hash } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { deserialize, serialize } from 'node:v8'
import { clusterProcessUrl } from '../../../hosts/threads/index.js'
import { isOwnFile, makeStateFolder, replaceFile } from '../../../runtime/platform/index.js'
import type { RecordedRun } from '../analysis/index.js'

export interface CachedReference {
  readonly runs: readonly RecordedRun[]
  readonly quietMs: number
  readonly idleMs?: number | undefined
  readonly fixedPorts: readonly number[]
  readonly inCluster: boolean
}

const entriesMax = 16
const entryBytesMax = 32 << 20
/** A larger file is not hashed, but identified by its size and modification time. */
const hashedBytesMax = 512 << 20
const entryName = /^[0-9a-f]{64}\.reference/

export class ReferenceCache {
  readonly #folder: string
  readonly #file: string

  /**
   * The cache key covers `input`, which is everything that the reference depends on. It also covers the contents of
   * each file that one of `args` names, directly or as `--flag=FILE`.
   */
  constructor(folder: string, input: unknown, args: readonly string[]) {
    const variables = Object.entries(process.env).filter(
      ([name]) => name.toUpperCase() === 'PATH' || name.startsWith('KABUKI_')
    )
    const hash = createHash('sha256').update(
      JSON.stringify([process.version, process.cwd(), variables.sort(), input], jsonReplacer)
    )
    // The key also covers kabuki's own code. The build names its chunks after their contents, so it is enough to hash
    // their names and the entry points.
    const cluster = fileURLToPath(clusterProcessUrl)
    hash.update(fs.readdirSync(dirname(cluster)).join())
    for (const file of [
      cluster,
      fileURLToPath(import.meta.url),
      ...args.flatMap(arg => [arg, ...arg.split('=').slice(1)])
    ])
      addFile(hash, file)
    this.#folder = folder
    this.#file = join(folder, `${hash.digest('hex')}.reference`)
  }

  read(): CachedReference | undefined {
    try {
      const stats = fs.statSync(this.#file)
      if (!isOwnFile(stats) || stats.size > entryBytesMax) return undefined
      fs.utimesSync(this.#file, new Date(), new Date())
      return deserialize(fs.readFileSync(this.#file))
    } catch {
      return undefined // The file is missing or damaged.
    }
  }

  /** Returns an error message if the reference could not be cached. The least recently used entries are evicted. */
  write(reference: CachedReference): string | undefined {
    const bytes = serialize(reference) // Unlike JSON, this preserves which objects are identical.
    if (bytes.length > entryBytesMax) return `it is larger than ${entryBytesMax >> 20} MiB`
    const tempFile = `${this.#file}.${process.pid}`
    try {
      makeStateFolder(this.#folder)
      fs.writeFileSync(tempFile, bytes, { mode: 0o600, flag: 'wx' })
      replaceFile(tempFile, this.#file)
      const files = fs.readdirSync(this.#folder).flatMap(name => (entryName.test(name) ? join(this.#folder, name) : []))
      const usedMs = (file: string): number => fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0
      for (const file of files.sort((a, b) => usedMs(b) - usedMs(a)).slice(entriesMax)) fs.rmSync(file, { force: true })
      return undefined
    } catch (error) {
      return (error as Error).message
    }
  }
}

const jsonReplacer = (_name: string, value: unknown): unknown =>
  typeof value === 'function' || typeof value === 'bigint' ? String(value) : value

function addFile(hash: Hash, file: string): void {
  try {
    const stats = fs.statSync(file)
    if (stats.isFile())
      hash
        .update(`${file} ${stats.size}`)
        .update(stats.size > hashedBytesMax ? `${stats.mtimeMs}` : fs.readFileSync(file))
  } catch {
    // Most arguments are not file paths.
  }
}
