// Signals: their names and numbers, as Linux has them on x86.

import { Failure, unsupported } from './failures.js'

export const signalNames: readonly string[] = (
  'EXIT HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ ' +
  'VTALRM PROF WINCH IO PWR SYS'
).split(' ')

/** A process without a handler goes on after these. `EXIT` is signal 0, which only asks whether a process is there. */
export const harmlessSignals: ReadonlySet<string> = new Set(['EXIT', 'CHLD', 'CONT', 'URG', 'WINCH'])

/** Those that the port's protocol has names for. */
export const toldSignals: readonly string[] = ['TERM', 'KILL', 'INT', 'HUP', 'QUIT', 'USR1', 'USR2']

export const signalNumber = (name: string): number => signalNames.indexOf(name)

/** `15`, `TERM` and `SIGTERM` are one. */
export function signalName(text: string): string | undefined {
  const name = /^\d+$/.test(text) ? signalNames[Number(text)] : text.toUpperCase().replace(/^SIG/, '')
  return name !== undefined && signalNames.includes(name) ? name : undefined
}

/** The name of a signal that is to be sent. */
export function signalToSend(text: string): string {
  const name = signalName(text)
  if (name === undefined) throw new Failure(`${text}: invalid signal specification`)
  if (['STOP', 'TSTP', 'TTIN', 'TTOU'].includes(name)) throw unsupported(`stopping a process (SIG${name})`)
  return name
}
