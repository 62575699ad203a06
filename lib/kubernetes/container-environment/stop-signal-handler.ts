// Guesses from its command whether a simulated container would ignore its stop signal. Linux delivers a signal to PID 1
// only if that has a handler, which `sleep` and a shell without a trap lack. Any other program is assumed to have one.

import type { Container, PodSpec } from '../kinds/index.js'

const idleProgram = /^(\S*\/)?(sleep|tail|cat)$/
const shell = /^(\S*\/)?(a|ba|da)?sh$/
const commandFlag = /^-[a-z]*c[a-z]*$/
/** A shell may replace itself with its last command, unless that is a loop or a builtin. */
const lastingCommand = /^(done|wait)$/

export function ignoresStopSignal(
  spec: Pick<PodSpec, 'shareProcessNamespace' | 'hostPID'>,
  { command = [], args = [] }: Container
): boolean {
  if (spec.shareProcessNamespace === true || spec.hostPID === true) return false
  const [program = '', ...rest] = [...command, ...args]
  if (!shell.test(program)) return idleProgram.test(program)
  const flagIndex = rest.findIndex(word => commandFlag.test(word))
  const script = flagIndex < 0 ? '' : (rest[flagIndex + 1] ?? '')
  if (/\btrap\b/.test(script)) return false
  const commands = script.split(/[;&|\n]/).filter(text => text.trim() !== '')
  const words = (commands.at(-1) ?? '').trim().split(/\s+/)
  const lastProgram = words.find(word => word !== 'exec') ?? ''
  return idleProgram.test(lastProgram) || lastingCommand.test(lastProgram)
}
