// The errors that terminate a program or a builtin, and their messages.

import { errnoMessages } from '../../../filesystem/index.js'

/** An error that terminates the program. Its message is printed after the program's name. */
export class ProgramError extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode = 1) {
    super(message)
    this.exitCode = exitCode
  }
}

/**
 * Returns the error for a feature that only the real program has. The exit code is 2, because programs such as grep and
 * cmp use 1 for a negative result.
 */
export const unsupported = (feature: string): ProgramError =>
  new ProgramError(`${feature} is not supported by kabuki's simulated shell`, 2)

/**
 * Thrown to unwind the stack of a process that a signal has killed. Any code that catches it must rethrow it, except
 * `Process` itself.
 */
export class ProcessKilled extends Error {}

export const systemError = (code: string): Error => Object.assign(new Error(code), { code })

export const errorCodeOf = (error: unknown): string | undefined => {
  const { code } = (error ?? {}) as { readonly code?: unknown }
  return typeof code === 'string' ? code : undefined
}

const reasons: Readonly<Record<string, string>> = {
  EADDRINUSE: 'Address already in use',
  EADDRNOTAVAIL: 'Cannot assign requested address',
  EAGAIN: 'Resource temporarily unavailable',
  EAI_AGAIN: 'Temporary failure in name resolution',
  EBADF: 'Bad file descriptor',
  ECONNREFUSED: 'Connection refused',
  ECONNRESET: 'Connection reset by peer',
  EHOSTUNREACH: 'No route to host',
  EIO: 'Input/output error',
  ENOTFOUND: 'Name or service not known',
  ENXIO: 'No such device or address',
  EPIPE: 'Broken pipe',
  ETIMEDOUT: 'Connection timed out'
}

/**
 * Returns the strerror(3) text for an error. An error without a code did not come from a system call, and is rethrown.
 */
export function strerror(error: unknown): string {
  const code = errorCodeOf(error)
  if (code === undefined) throw error
  const text = reasons[code] ?? errnoMessages[code] ?? (error as Error).message
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Converts a system call's error into a `ProgramError` whose message starts with `context`. */
export async function withErrorContext<T>(context: string, operation: Promise<T>, exitCode = 1): Promise<T> {
  try {
    return await operation
  } catch (error) {
    throw new ProgramError(`${context}: ${strerror(error)}`, exitCode)
  }
}
