// Prints output and errors. A closed pipe is not an error: after `kabuki up | head -3` the cluster keeps running.
// Everything passes through `toPrintable`, so that text from one user cannot control another user's terminal.

import { existsSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import * as path from 'node:path'
import { toPrintable } from '../lib/runtime/std/index.js'
import { failOnExit } from './exit-codes.js'
import { withNpxPrefix, wrapHints } from './npx-prefix.js'

const widthDefault = 80 // Some terminals report no width.
const closedOutputCodes = ['EPIPE', 'EIO', 'ERR_STREAM_DESTROYED'] // EIO means that the terminal was closed.

/** Prints output for programs, such as JSON or a script. It is the same however kabuki was started. */
export const writeData = (text: string): void => void writeAllData(text).catch(reportLostOutput)
export const writeJson = (value: unknown): void => writeData(`${JSON.stringify(value, null, 2)}\n`)
/** Prints text for people. */
export const write = (text: string): void => writeData(withNpxPrefix(text))
export const writeError = (text: string, onWritten?: () => void): void =>
  void process.stderr.write(toPrintable(withNpxPrefix(text)), onWritten)

/** Like `writeData`, but rejects if any of the text is lost. Node's stream ignores a write that fills the disk. */
export async function writeAllData(text: string): Promise<void> {
  const isPipeOrTerminal: boolean = process.stdout instanceof Socket
  if (!isPipeOrTerminal) return writeFileSync(process.stdout.fd, toPrintable(text))
  const error = await new Promise<NodeJS.ErrnoException | null | undefined>(resolve =>
    process.stdout.write(toPrintable(text), resolve)
  )
  if (error && !closedOutputCodes.includes(error.code ?? '')) throw error
}

export const exitWhenWritten = (): void => void process.stdout.write('', () => writeError('', () => process.exit()))

/** Call this once, before anything is printed. */
export function handleOutputErrors(): void {
  process.stderr.on('error', () => undefined)
  process.stdout.on('error', reportLostOutput)
}

let hasLostOutput = false

function reportLostOutput({ code }: NodeJS.ErrnoException): void {
  if (hasLostOutput || closedOutputCodes.includes(code ?? '')) return
  hasLostOutput = true
  writeError(`kabuki: the output cannot be written (${code})\n`)
  failOnExit()
}

/** Text stays unwrapped in a pipe, so that it can be searched. */
export const wrapOnTerminal = (text: string, { isTTY, columns }: NodeJS.WriteStream = process.stdout): string =>
  isTTY ? wrapHints(text, columns || widthDefault) : text

export const warningPrefix = 'warning: '

export const printWarning = (text: string): void =>
  writeError(`${wrapOnTerminal(warningPrefix + text, process.stderr)}\n`)

/** Prints an error on stderr. */
export function printError(error: unknown, onWritten?: () => void): void {
  const text = toPrintable(withNpxPrefix(`kabuki: ${describeError(error)}`))
  writeError(`${wrapOnTerminal(text, process.stderr)}\n`, onWritten)
}

export const formatUsageError = (text: string): string =>
  text.replace(/ is invalid( for argument '[^']*')?\. (?=[a-z])/, ' is invalid$1: expected ')

export const describeReadError = (file: string, error: unknown): string =>
  (error as NodeJS.ErrnoException).code === 'ENOENT' ? `${file} does not exist` : describeError(error)

/**
 * Describes an error in one sentence. Node's own text (`ENOENT: no such file or directory, open 'x'`) does not say what
 * to do.
 */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const { code, path: file, dest = file, message } = error as NodeJS.ErrnoException & { readonly dest?: string }
  if (code === 'ENOSPC')
    return `no space left${dest === undefined ? '' : ` for ${dest}`}: free some space or choose another location`
  if (code === undefined || dest === undefined) return message
  const directory = path.dirname(dest)
  switch (code) {
    case 'ENOENT':
      return existsSync(directory)
        ? `${dest} does not exist`
        : `the directory ${directory} does not exist: correct the path, or create the directory`
    case 'EISDIR':
      return `${dest} is a directory, not a file`
    case 'ENOTDIR':
      return `part of the path ${dest} is a file, not a directory`
    case 'EACCES':
    case 'EPERM':
      return `permission denied for ${dest}: change its permissions or choose another path`
    default:
      return message
  }
}
