// Functions with which programs read their input in chunks, by line or all at once. Buffered input counts towards the
// process's memory.

import { strerror, withErrorContext } from './errors.js'
import { type Process, stringOverheadBytes } from './process.js'
import type { Stream } from './streams.js'

export async function* iterateChunks(process: Process, stream: Stream): AsyncGenerator<string> {
  for (let chunk = await process.read(stream); chunk !== undefined; chunk = await process.read(stream)) yield chunk
}

/**
 * Returns the next line including any terminator, or undefined at the end of input. Data after the line stays in the
 * stream for the next reader.
 */
export async function readLine(
  process: Process,
  stream: Stream,
  terminator = '\n',
  signal = process.signal
): Promise<string | undefined> {
  let line = ''
  for (;;) {
    const chunk = await process.read(stream, signal)
    if (chunk === undefined) return line === '' ? undefined : line
    const at = chunk.indexOf(terminator) + 1
    if (at > 0) {
      stream.unread(chunk.slice(at))
      return line + chunk.slice(0, at)
    }
    line += chunk
    process.checkMemory(line.length)
  }
}

/** Yields lines without their terminators. */
export async function* iterateLines(process: Process, stream: Stream, terminator = '\n'): AsyncGenerator<string> {
  for (
    let line = await readLine(process, stream, terminator);
    line !== undefined;
    line = await readLine(process, stream, terminator)
  )
    yield line.endsWith(terminator) ? line.slice(0, -1) : line
}

export async function readAll(process: Process, stream: Stream): Promise<string> {
  let content = ''
  try {
    for await (const chunk of iterateChunks(process, stream)) {
      content += chunk
      process.chargeMemory(chunk.length)
    }
    return content
  } finally {
    process.chargeMemory(-content.length)
  }
}

/** Reads a whole file. The name `-` means standard input. */
export const readFile = (process: Process, name: string, exitCode = 1): Promise<string> =>
  withErrorContext(
    name,
    process.withFile(name, 'read', stream => readAll(process, stream)),
    exitCode
  )

/** Reads all lines of a file. They count towards the process's memory until it exits. */
export async function readLines(process: Process, name: string, terminator = '\n', exitCode = 1): Promise<string[]> {
  const result: string[] = []
  const read = async (stream: Stream): Promise<void> => {
    for await (const line of iterateLines(process, stream, terminator)) {
      process.chargeMemory(line.length + stringOverheadBytes)
      result.push(line)
    }
  }
  await withErrorContext(name, process.withFile(name, 'read', read), exitCode)
  return result
}

export async function copyStream(process: Process, from: Stream, to: Stream): Promise<void> {
  for await (const chunk of iterateChunks(process, from)) await process.write(to, chunk)
}

/**
 * Calls `action` for each file, or for standard input if there are no files. An unreadable file is reported and makes
 * the exit code 1.
 */
export function forEachInput(
  process: Process,
  names: readonly string[],
  action: (stream: Stream, name: string) => Promise<unknown>
): Promise<number> {
  return forEachOperand(process, names.length === 0 ? ['-'] : names, name =>
    process.withFile(name, 'read', stream => action(stream, name))
  )
}

/**
 * Calls `action` for each name. If a system call fails, it prints the error with the prefix from `errorPrefix` and
 * continues.
 */
export async function forEachOperand(
  process: Process,
  names: readonly string[],
  action: (name: string) => Promise<unknown>,
  errorPrefix = (name: string): string => name
): Promise<number> {
  let code = 0
  for (const name of names) {
    try {
      await process.yieldCpu()
      if ((await action(name)) === 1) code = 1
    } catch (error) {
      await process.printError(`${errorPrefix(name)}: ${strerror(error)}`)
      code = 1
    }
  }
  return code
}
