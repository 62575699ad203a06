// Reads the lines that a runtime's actors log, by following the log files of its threads.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { listRecursively } from '../../../support/host.js'
import type { LogLine } from '../actor/harness.js'

export class LogReader {
  readonly #directory: string
  readonly #files = new Map<string, { descriptor: number; position: number; rest: string }>()
  readonly #lines: LogLine[] = []
  readonly #buffer = Buffer.alloc(1 << 16)

  constructor(dataDir: string) {
    this.#directory = path.join(dataDir, 'logs')
  }

  read(): readonly LogLine[] {
    if (!fs.existsSync(this.#directory)) return this.#lines
    for (const name of listRecursively(this.#directory)) if (name.endsWith('.log')) this.#readFile(name)
    return this.#lines
  }

  close(): void {
    for (const { descriptor } of this.#files.values()) fs.closeSync(descriptor)
    this.#files.clear()
  }

  #readFile(name: string): void {
    let file = this.#files.get(name)
    if (file === undefined) {
      file = { descriptor: fs.openSync(path.join(this.#directory, name), 'r'), position: 0, rest: '' }
      this.#files.set(name, file)
    }
    for (;;) {
      const count = fs.readSync(file.descriptor, this.#buffer, 0, this.#buffer.length, file.position)
      if (count === 0) return
      file.position += count
      const texts = (file.rest + this.#buffer.toString('latin1', 0, count)).split('\n')
      file.rest = texts.pop() as string
      for (const text of texts) {
        const { actor, event, fields } = JSON.parse(Buffer.from(text, 'latin1').toString())
        this.#lines.push({ address: actor, event, fields: fields ?? {} })
      }
    }
  }
}
