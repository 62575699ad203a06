// Reads and writes the log files of one pod's containers. Each line is a `LogLine` as JSON. A full file is rotated, and
// only one rotated file is kept.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { replaceFile } from '../../../runtime/platform/index.js'
import { LogBuffer, type LogLine, logBytesMax } from '../index.js'

interface LoggedContainer {
  readonly id: string
  readonly name: string
  readonly attempt: number
}

const rotatedPathOf = (file: string): string => `${file}.1`

export const listDirectory = (folder: string): string[] => (fs.existsSync(folder) ? fs.readdirSync(folder) : [])

export function listPodLogs(podFolder: string): (LoggedContainer & { readonly file: string })[] {
  const folder = path.join(podFolder, 'logs')
  return listDirectory(folder).flatMap(base => {
    const [, name, attempt, id = ''] = /^([^_]+)_(\d+)_(.+)\.log$/.exec(base) ?? []
    return name === undefined
      ? []
      : [{ name, attempt: Number(attempt), id: decodeURIComponent(id), file: path.join(folder, base) }]
  })
}

export class LogFile {
  readonly #file: string
  #bytes = 0

  constructor(podFolder: string, { id, name, attempt }: LoggedContainer) {
    const outdated = listPodLogs(podFolder).filter(old => old.name === name && old.attempt < attempt - 1)
    for (const file of outdated.flatMap(old => [rotatedPathOf(old.file), old.file])) fs.rmSync(file, { force: true })
    this.#file = path.join(podFolder, 'logs', `${name}_${attempt}_${encodeURIComponent(id)}.log`)
    fs.mkdirSync(path.dirname(this.#file), { recursive: true, mode: 0o700 })
    fs.writeFileSync(this.#file, '')
  }

  append(lines: readonly LogLine[]): void {
    if (this.#bytes > logBytesMax) {
      replaceFile(this.#file, rotatedPathOf(this.#file))
      this.#bytes = 0
    }
    const bytes = Buffer.from(lines.map(line => `${JSON.stringify(line)}\n`).join(''))
    this.#bytes += bytes.length
    fs.appendFileSync(this.#file, bytes)
  }
}

export function readLogFile(file: string): LogBuffer {
  const log = new LogBuffer()
  const texts = [rotatedPathOf(file), file].flatMap(logPath =>
    fs.existsSync(logPath) ? fs.readFileSync(logPath, 'utf8').split('\n') : []
  )
  for (const text of texts) {
    try {
      log.push(JSON.parse(text) as LogLine)
    } catch {
      // A crash or a full disk can cut a line short.
    }
  }
  return log
}
