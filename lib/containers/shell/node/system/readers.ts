// Functions with which programs read their input in chunks, by line or all at once. Buffered input counts towards the process's memory.

import { reasonOf, trying } from './failures.js'
import { type Process, stringBytes } from './process.js'
import type { Stream } from './streams.js'

export async function* pieces(process: Process, stream: Stream): AsyncGenerator<string> {
  for (let piece = await process.read(stream); piece !== undefined; piece = await process.read(stream)) yield piece
}

/**
 * Returns the next line including any terminator, or undefined at the end of input. Data after the line stays in the
 * stream for the next reader.
 */
export async function readLine(process: Process, stream: Stream, end = '\n', signal = process.signal): Promise<string | undefined> {
  let line = ''
  for (;;) {
    const piece = await process.read(stream, signal)
    if (piece === undefined) return line === '' ? undefined : line
    const at = piece.indexOf(end) + 1
    if (at > 0) {
      stream.unread(piece.slice(at))
      return line + piece.slice(0, at)
    }
    line += piece
    process.afford(line.length)
  }
}

/** Yields lines without their terminators. */
export async function* lines(process: Process, stream: Stream, end = '\n'): AsyncGenerator<string> {
  for (let line = await readLine(process, stream, end); line !== undefined; line = await readLine(process, stream, end))
    yield line.endsWith(end) ? line.slice(0, -1) : line
}

export async function readAll(process: Process, stream: Stream): Promise<string> {
  let all = ''
  try {
    for await (const piece of pieces(process, stream)) {
      all += piece
      process.charge(piece.length)
    }
    return all
  } finally {
    process.charge(-all.length)
  }
}

/** Reads a whole file. The name `-` means standard input. */
export const readFile = (process: Process, name: string, exitCode = 1): Promise<string> =>
  trying(
    name,
    process.using(name, 'read', stream => readAll(process, stream)),
    exitCode
  )

/** Reads all lines of a file. They count towards the process's memory until it exits. */
export async function readLines(process: Process, name: string, end = '\n', exitCode = 1): Promise<string[]> {
  const all: string[] = []
  const read = async (stream: Stream): Promise<void> => {
    for await (const line of lines(process, stream, end)) {
      process.charge(line.length + stringBytes)
      all.push(line)
    }
  }
  await trying(name, process.using(name, 'read', read), exitCode)
  return all
}

export async function copy(process: Process, from: Stream, to: Stream): Promise<void> {
  for await (const piece of pieces(process, from)) await process.write(to, piece)
}

/**
 * Calls `work` for each file, or for standard input if there are no files. An unreadable file is reported and makes the
 * exit code 1.
 */
export function eachInput(
  process: Process,
  names: readonly string[],
  work: (stream: Stream, name: string) => Promise<unknown>
): Promise<number> {
  return eachOperand(process, names.length === 0 ? ['-'] : names, name => process.using(name, 'read', stream => work(stream, name)))
}

/** Calls `work` for each name. If a system call fails, it prints the error with the prefix from `lead` and continues. */
export async function eachOperand(
  process: Process,
  names: readonly string[],
  work: (name: string) => Promise<unknown>,
  lead = (name: string): string => name
): Promise<number> {
  let code = 0
  for (const name of names) {
    try {
      await process.breathe()
      if ((await work(name)) === 1) code = 1
    } catch (error) {
      await process.complain(`${lead(name)}: ${reasonOf(error)}`)
      code = 1
    }
  }
  return code
}
