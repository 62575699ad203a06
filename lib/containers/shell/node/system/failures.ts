// Failures: why a program or a builtin cannot go on, and the words in which it says so.

import { faultTexts } from '../../../filesystem/index.js'

/** Ends the program. Its message is printed after the program's name. */
export class Failure extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode = 1) {
    super(message)
    this.exitCode = exitCode
  }
}

/** The real program could do this, and ours cannot. The code is 2, because programs such as grep and cmp say "no" by 1. */
export const unsupported = (what: string): Failure => new Failure(`${what} is not supported by kabuki's simulated shell`, 2)

/** Unwinds the code of a process that a signal has ended. Nothing may catch it for good but the process itself. */
export class Killed extends Error {}

export const systemError = (code: string): Error => Object.assign(new Error(code), { code })

export const codeOf = (error: unknown): string | undefined => {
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

/** The text of strerror(3). An error without a code is no failure of a system call, and is thrown on. */
export function reasonOf(error: unknown): string {
  const code = codeOf(error)
  if (code === undefined) throw error
  const text = reasons[code] ?? faultTexts[code] ?? (error as Error).message
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Turns the failure of a system call into one of the program, which names what it tried. */
export async function trying<T>(what: string, work: Promise<T>, exitCode = 1): Promise<T> {
  try {
    return await work
  } catch (error) {
    throw new Failure(`${what}: ${reasonOf(error)}`, exitCode)
  }
}
