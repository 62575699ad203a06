// Implements the port of lib/io/named-files/protocol.ts on the real file system. Logs are rotated as by lumberjack, the
// library that upstream uses: `audit.log` becomes `audit-2026-01-31T12-00-00.000.log`, with `.gz` added if it is
// compressed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { pipeline } from 'node:stream'
import { createGzip } from 'node:zlib'
import { attempt, type PortFactory, portOf, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { savedText } from '../../../runtime/std/index.js'
import { type LogRotation, type NamedFilesProtocol, namedFileBytesMax } from '../index.js'

const standardOutput = 1

export const namedFiles = (): PortFactory => () =>
  portOf<NamedFilesProtocol>({
    name: 'named-files',
    on: {
      read: (_ctx, _state, { path: file }) => attempt('io', () => read(file)),
      append: (_ctx, _state, { path: file, text, rotation }) => attempt('io', () => append(file, text, rotation))
    }
  })

function read(file: string): string | Refusal {
  if (fs.statSync(file).size > namedFileBytesMax) return refuse('too large', `${file} has more than ${namedFileBytesMax} bytes`)
  return savedText(fs.readFileSync(file))
}

function append(file: string, text: string, rotation: LogRotation): void {
  if (file === '-') return writeOut(text)
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
  const found = fs.statSync(file, { throwIfNoEntry: false })
  const size = found?.isFile() === true ? found.size : 0
  if (size > 0 && size + Buffer.byteLength(text) > rotation.bytesMax) setAside(file, rotation)
  fs.appendFileSync(file, text, { mode: 0o600 })
}

const outWaitsMax = 100 // Each retry waits 1 ms. Retries are limited because the pipe may have no reader.

/** Writes in a loop, because a full pipe accepts only part of the data or fails with EAGAIN. */
function writeOut(text: string): void {
  const bytes = Buffer.from(text)
  for (let at = 0, waits = 0; at < bytes.length; ) {
    try {
      at += fs.writeSync(standardOutput, bytes, at)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || ++waits > outWaitsMax) throw error
      Atomics.wait(pause, 0, 0, 1)
    }
  }
}

const pause = new Int32Array(new SharedArrayBuffer(4))

function setAside(file: string, { backupsMax, ageMsMax, isCompressed = false }: LogRotation): void {
  const { dir, name, ext } = path.parse(file)
  const time = new Date().toISOString().replace('Z', '').replaceAll(':', '-')
  fs.renameSync(file, path.join(dir, `${name}-${time}${ext}`))
  const madeMsOf = (one: string): number => {
    const end = one.endsWith(`${ext}${compressedEnd}`) ? `${ext}${compressedEnd}` : ext
    return one.startsWith(`${name}-`) && one.endsWith(end) ? backupTime(one.slice(name.length + 1, one.length - end.length)) : 0
  }
  const backups = fs
    .readdirSync(dir)
    .filter(one => madeMsOf(one) > 0)
    .sort()
    .reverse()
  for (const [index, one] of backups.entries()) {
    const madeMs = madeMsOf(one)
    const isOld = ageMsMax > 0 && madeMs < Date.now() - ageMsMax
    if (isOld || (backupsMax > 0 && index >= backupsMax)) fs.rmSync(path.join(dir, one), { force: true })
    else if (isCompressed && !one.endsWith(compressedEnd)) compress(path.join(dir, one))
  }
}

const compressedEnd = '.gz'
const compressing = new Set<string>()

/** The original file is only removed once compression has succeeded. */
function compress(file: string): void {
  if (compressing.has(file)) return
  compressing.add(file)
  const making = `${file}${compressedEnd}.part`
  pipeline(fs.createReadStream(file), createGzip(), fs.createWriteStream(making, { mode: 0o600 }), error => {
    compressing.delete(file)
    if (error !== null && error !== undefined) return fs.rmSync(making, { force: true })
    fs.renameSync(making, `${file}${compressedEnd}`)
    fs.rmSync(file, { force: true })
  })
}

/** Returns 0 if the text is not a backup timestamp. */
function backupTime(text: string): number {
  const [, day, hour, minute, second] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(text) ?? []
  return day === undefined ? 0 : Date.parse(`${day}T${hour}:${minute}:${second}Z`)
}
