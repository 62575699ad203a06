// Maps the signal names that an image or a pod may use to Linux signal numbers.

const names = (
  'HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF ' +
  'WINCH IO PWR SYS'
).split(' ')
const aliases: Readonly<Record<string, number>> = { IOT: 6, CLD: 17, POLL: 29, RTMIN: 34, RTMAX: 64 }

export const sigkill = 9

/** Parses `SIGQUIT`, `quit`, `3` or `SIGRTMIN+3`. Returns undefined if the text is not a signal. */
export function signalNumber(text: string): number | undefined {
  const [, name = '', offset = '0'] = /^(?:SIG)?([A-Z\d]+)((?<=RTM..)[+-]\d+)?$/.exec(text.toUpperCase()) ?? []
  const number = (/^\d+$/.test(name) ? Number(name) : (aliases[name] ?? names.indexOf(name) + 1)) + Number(offset)
  return number >= 1 && number <= 64 ? number : undefined
}
