// Keeps the logs of all containers during a run. A kubelet deletes a log with its pod, or after two restarts, so each
// file gets a hard link. That costs no copy, and also keeps the last lines that the container writes.

import * as fs from 'node:fs/promises'
import * as path from 'node:path'
import { podsFolderOf } from '../../../containers/directories/index.js'
import { scratchDirOf } from '../../../runtime/threads/index.js'

export interface ContainerLog {
  readonly podUid: string
  /** The container's name and its number of restarts, such as `db-1`. */
  readonly name: string
  readonly text: string
}

const scanEveryMs = 250
/** Each file has about 1 MiB at most. The oldest ones are dropped first. */
const filesMax = 1_000

const namesIn = (folder: string): Promise<string[]> => fs.readdir(folder).catch(() => [])

export class LogCollector {
  /** The number of files that were dropped at the limit. */
  dropped = 0
  readonly #dataDir: string
  readonly #folder: string
  /** The link of each file, by its path. */
  readonly #links = new Map<string, string>()
  /**
   * The names of the files that the last scan found. A name has its container's ID, and stays when a deleted pod's
   * folder is renamed.
   */
  #seen = new Set<string>()
  #linkCount = 0
  #timer: NodeJS.Timeout | undefined
  #scanning: Promise<void>

  constructor(dataDir: string) {
    this.#dataDir = dataDir
    this.#folder = path.join(scratchDirOf(dataDir), `logs-${process.pid}`)
    this.#scanning = this.#scanAndRepeat()
  }

  /** Yields the newest logs first. */
  async *read(): AsyncGenerator<ContainerLog> {
    await this.#stopScanning()
    await this.#scan()
    for (const [file, link] of [...this.#links].reverse()) {
      // After a rotation, the link has the start of the log, and the node has its end for as long as the pod exists.
      const parts = new Map<bigint, string>()
      for (const part of [link, `${file}.1`, file])
        await fs.stat(part, { bigint: true }).then(
          ({ ino }) => parts.has(ino) || parts.set(ino, part),
          () => undefined
        )
      const texts = await Promise.all(parts.values().map(part => fs.readFile(part, 'utf8').catch(() => '')))
      const name = path.basename(file).split('_', 2).join('-')
      yield { podUid: path.basename(path.resolve(file, '../..')), name, text: formatLines(texts.join('')) }
    }
  }

  async close(): Promise<void> {
    await this.#stopScanning()
    await fs.rm(this.#folder, { recursive: true, force: true })
  }

  async #stopScanning(): Promise<void> {
    await this.#scanning
    clearTimeout(this.#timer)
  }

  async #scanAndRepeat(): Promise<void> {
    await this.#scan()
    this.#timer = setTimeout(() => {
      this.#scanning = this.#scanAndRepeat()
    }, scanEveryMs).unref()
  }

  async #scan(): Promise<void> {
    const found = new Set(this.#links.keys().map(file => path.basename(file)))
    for (const machine of await namesIn(path.join(this.#dataDir, 'disks'))) {
      const pods = podsFolderOf(this.#dataDir, machine)
      for (const folder of (await namesIn(pods)).map(uid => path.join(pods, uid, 'logs')))
        for (const name of (await namesIn(folder)).filter(name => name.endsWith('.log') && !found.has(name))) {
          found.add(name)
          if (!this.#seen.has(name)) await this.#keep(path.join(folder, name))
        }
    }
    this.#seen = found
  }

  async #keep(file: string): Promise<void> {
    const link = path.join(this.#folder, String(++this.#linkCount))
    this.#links.set(file, link)
    // On a drive without hard links, the file is read at the end if it still exists.
    await fs
      .mkdir(this.#folder, { recursive: true, mode: 0o700 })
      .then(() => fs.link(file, link))
      .catch(() => undefined)
    const [oldest] = this.#links
    if (oldest === undefined || this.#links.size <= filesMax) return
    this.#links.delete(oldest[0])
    this.dropped++
    await fs.unlink(oldest[1]).catch(() => undefined)
  }
}

/** Formats the node's JSON lines as `kubectl logs --timestamps` does. */
function formatLines(json: string): string {
  let [log, isAtStart] = ['', true]
  for (const line of json.split('\n'))
    try {
      const { atMs, text, whole } = JSON.parse(line)
      log += `${isAtStart ? `${new Date(atMs).toISOString()} ` : ''}${text}${whole ? '\n' : ''}`
      isAtStart = whole
    } catch {
      // A crash can cut a line short.
    }
  return log
}
