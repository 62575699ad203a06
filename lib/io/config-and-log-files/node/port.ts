// Implements the port of lib/io/config-and-log-files/protocol.ts on the real file system. Logs are rotated as by
// lumberjack, the library that upstream uses: `audit.log` becomes `audit-2026-01-31T12-00-00.000.log`, with `.gz` added
// if it is compressed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { pipeline } from 'node:stream'
import { createGzip } from 'node:zlib'
import { definePort, type PortFactory, type Rejection, reject, rejectOnThrow } from '../../../runtime/actor/index.js'
import { replaceFile } from '../../../runtime/platform/index.js'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { type LogRotation, type NamedFilesProtocol, namedFileBytesMax } from '../index.js'

const standardOutput = 1

export const createNamedFilesPort = (): PortFactory => () =>
  definePort<NamedFilesProtocol>({
    name: 'named-files',
    on: {
      read: (_ctx, _state, { path: file }) => rejectOnThrow('io', () => read(file)),
      append: (_ctx, _state, { path: file, text, rotation }) => rejectOnThrow('io', () => append(file, text, rotation))
    }
  })

function read(file: string): string | Rejection {
  if (fs.statSync(file).size > namedFileBytesMax)
    return reject('too large', `${file} has more than ${namedFileBytesMax} bytes`)
  return decodeTextFile(fs.readFileSync(file))
}

function append(file: string, text: string, rotation: LogRotation): void {
  if (file === '-') return writeToStdout(text)
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
  const stats = fs.statSync(file, { throwIfNoEntry: false })
  const size = stats?.isFile() === true ? stats.size : 0
  if (size > 0 && size + Buffer.byteLength(text) > rotation.bytesMax) rotate(file, rotation)
  fs.appendFileSync(file, text, { mode: 0o600 })
}

const stdoutRetriesMax = 100 // Each retry waits 1 ms. Retries are limited because the pipe may have no reader.

/** Writes in a loop, because a full pipe accepts only part of the data or fails with EAGAIN. */
function writeToStdout(text: string): void {
  const bytes = Buffer.from(text)
  for (let offset = 0, waits = 0; offset < bytes.length;) {
    try {
      offset += fs.writeSync(standardOutput, bytes, offset)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || ++waits > stdoutRetriesMax) throw error
      Atomics.wait(pause, 0, 0, 1)
    }
  }
}

const pause = new Int32Array(new SharedArrayBuffer(4))

function rotate(file: string, { backupsMax, ageMsMax, isCompressed = false }: LogRotation): void {
  const { dir, name, ext } = path.parse(file)
  const time = new Date().toISOString().replace('Z', '').replaceAll(':', '-')
  replaceFile(file, path.join(dir, `${name}-${time}${ext}`))
  const rotatedMsOf = (fileName: string): number => {
    const suffix = fileName.endsWith(`${ext}${compressedSuffix}`) ? `${ext}${compressedSuffix}` : ext
    return fileName.startsWith(`${name}-`) && fileName.endsWith(suffix)
      ? parseBackupTime(fileName.slice(name.length + 1, fileName.length - suffix.length))
      : 0
  }
  const backups = fs
    .readdirSync(dir)
    .filter(fileName => rotatedMsOf(fileName) > 0)
    .sort()
    .reverse()
  for (const [index, fileName] of backups.entries()) {
    const rotatedMs = rotatedMsOf(fileName)
    const isOld = ageMsMax > 0 && rotatedMs < Date.now() - ageMsMax
    if (isOld || (backupsMax > 0 && index >= backupsMax)) fs.rmSync(path.join(dir, fileName), { force: true })
    else if (isCompressed && !fileName.endsWith(compressedSuffix)) compress(path.join(dir, fileName))
  }
}

const compressedSuffix = '.gz'
const compressing = new Set<string>()

/** The original file is only removed once compression has succeeded. */
function compress(file: string): void {
  if (compressing.has(file)) return
  compressing.add(file)
  const temporaryPath = `${file}${compressedSuffix}.part`
  pipeline(fs.createReadStream(file), createGzip(), fs.createWriteStream(temporaryPath, { mode: 0o600 }), error => {
    compressing.delete(file)
    if (error !== null && error !== undefined) return fs.rmSync(temporaryPath, { force: true })
    replaceFile(temporaryPath, `${file}${compressedSuffix}`)
    fs.rmSync(file, { force: true })
  })
}

/** Returns 0 if the text is not a backup timestamp. */
function parseBackupTime(text: string): number {
  const [, day, hour, minute, second] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(text) ?? []
  return day === undefined ? 0 : Date.parse(`${day}T${hour}:${minute}:${second}Z`)
}
