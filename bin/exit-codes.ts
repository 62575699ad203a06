// Decides the exit code of an error. A command with a verdict keeps the code 1 for a failed check, so that no mistake
// in its arguments and no failure of kabuki looks like a finding.

import { exitCodeOf } from '../lib/tools/findings/index.js'

const commandsWithVerdict = ['check', 'explore', 'run', 'sim', 'study']

function hasVerdict([command = '', ...args]: readonly string[]): boolean {
  if (command === 'chaos') return args[0] === 'run' || args.includes('--wait')
  return commandsWithVerdict.includes(command)
}

const errorExitCode = hasVerdict(process.argv.slice(2)) ? exitCodeOf('error') : 1

/** Makes the process end with the code of an error, even if the command reports a verdict afterwards. */
export function failOnExit(): void {
  process.once('exit', () => {
    process.exitCode = Math.max(Number(process.exitCode ?? 0), errorExitCode)
  })
}

/** Ends the process after commander has printed the help, the version or a usage error. */
export function exitAfterUsage({ code, exitCode }: { readonly code: string; readonly exitCode: number }): never {
  if (exitCode === 0) process.exit(0)
  // A mistyped command may have been meant as one with a verdict.
  process.exit(code === 'commander.unknownCommand' ? exitCodeOf('error') : errorExitCode)
}
