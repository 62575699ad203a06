// The names and numbers of signals on x86 Linux.

import { ProgramError, unsupported } from './errors.js'

export const signalNames: readonly string[] = (
  'EXIT HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ ' +
  'VTALRM PROF WINCH IO PWR SYS'
).split(' ')

/**
 * The signals that a process survives without a handler. `EXIT` is signal 0, which only checks that the process exists.
 */
export const nonFatalSignals: ReadonlySet<string> = new Set(['EXIT', 'CHLD', 'CONT', 'URG', 'WINCH'])

/** The signals that the shell port's protocol supports. */
export const protocolSignals: readonly string[] = ['TERM', 'KILL', 'INT', 'HUP', 'QUIT', 'USR1', 'USR2']

export const signalNumber = (name: string): number => signalNames.indexOf(name)

/** Normalizes `15`, `TERM` and `SIGTERM` to `TERM`. Returns undefined for an unknown signal. */
export function signalName(text: string): string | undefined {
  const name = /^\d+$/.test(text) ? signalNames[Number(text)] : text.toUpperCase().replace(/^SIG/, '')
  return name !== undefined && signalNames.includes(name) ? name : undefined
}

/** Returns the name of a signal to send. Throws for unknown signals and for stop signals, which are unsupported. */
export function parseSendableSignal(text: string): string {
  const name = signalName(text)
  if (name === undefined) throw new ProgramError(`${text}: invalid signal specification`)
  if (['STOP', 'TSTP', 'TTIN', 'TTOU'].includes(name)) throw unsupported(`stopping a process (SIG${name})`)
  return name
}
