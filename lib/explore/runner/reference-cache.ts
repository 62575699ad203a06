// Keeps the runs of a reference in a file, so that the next exploration with the same input need not learn it again.
//
// The runs contain Secret values, so only the user can read the folder and its files. A cache that cannot be used only costs time.

import { createHash, type Hash } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { deserialize, serialize } from 'node:v8'
import { processUrl } from '../../cluster/index.js'
import type { Run } from '../analysis/index.js'

export interface KeptReference {
  readonly runs: readonly Run[]
  readonly quietMs: number
  readonly fixedPorts: readonly number[]
  readonly inCluster: boolean
}

const entriesMax = 16
const entryBytesMax = 32 << 20
/** A larger file is identified by its size and time alone. */
const hashedBytesMax = 512 << 20
const entryName = /^[0-9a-f]{64}\.reference/

export class ReferenceCache {
  readonly #folder: string
  readonly #file: string

  /** `input` is everything that the reference depends on. Any of `words` that names a file, or is `--flag=FILE`, adds its contents. */
  constructor(folder: string, input: unknown, words: readonly string[]) {
    const variables = Object.entries(process.env).filter(([name]) => name === 'PATH' || name.startsWith('KABUKI_'))
    const hash = createHash('sha256').update(JSON.stringify([process.version, process.cwd(), variables.sort(), input], asText))
    // The build names its chunks after their contents, and rewrites its entry points.
    const cluster = fileURLToPath(processUrl)
    hash.update(fs.readdirSync(dirname(cluster)).join())
    for (const file of [cluster, fileURLToPath(import.meta.url), ...words.flatMap(word => [word, ...word.split('=').slice(1)])])
      addFile(hash, file)
    this.#folder = folder
    this.#file = join(folder, `${hash.digest('hex')}.reference`)
  }

  read(): KeptReference | undefined {
    try {
      const { uid, size } = fs.statSync(this.#file)
      if (uid !== process.getuid?.() || size > entryBytesMax) return undefined
      fs.utimesSync(this.#file, new Date(), new Date())
      return deserialize(fs.readFileSync(this.#file))
    } catch {
      return undefined // It is missing or damaged.
    }
  }

  /** Returns the reason if the reference could not be kept. The entries that were used least recently make room. */
  write(kept: KeptReference): string | undefined {
    const bytes = serialize(kept) // Unlike JSON, this preserves which objects are identical.
    if (bytes.length > entryBytesMax) return `it is larger than ${entryBytesMax >> 20} MiB`
    const fresh = `${this.#file}.${process.pid}`
    try {
      fs.mkdirSync(this.#folder, { recursive: true, mode: 0o700 })
      fs.writeFileSync(fresh, bytes, { mode: 0o600, flag: 'wx' })
      fs.renameSync(fresh, this.#file)
      const files = fs.readdirSync(this.#folder).flatMap(name => (entryName.test(name) ? join(this.#folder, name) : []))
      const usedMs = (file: string): number => fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0
      for (const file of files.sort((a, b) => usedMs(b) - usedMs(a)).slice(entriesMax)) fs.rmSync(file, { force: true })
      return undefined
    } catch (error) {
      return (error as Error).message
    }
  }
}

const asText = (_name: string, value: unknown): unknown =>
  typeof value === 'function' || typeof value === 'bigint' ? String(value) : value

function addFile(hash: Hash, file: string): void {
  try {
    const stats = fs.statSync(file)
    if (stats.isFile())
      hash.update(`${file} ${stats.size}`).update(stats.size > hashedBytesMax ? `${stats.mtimeMs}` : fs.readFileSync(file))
  } catch {
    // Most words are not files.
  }
}
