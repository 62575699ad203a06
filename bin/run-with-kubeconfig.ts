// Runs a user's program in this terminal, with KUBECONFIG pointing at the cluster.

import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { commandLineOf, findExecutable, hasSignals, programEnvironment } from '../lib/runtime/platform/index.js'
import { writeError } from './output.js'

/** Resolves to the exit code as a shell would report it. Rejects if the program cannot start. */
export async function runUserProgram(program: string, args: readonly string[], kubeconfig: string): Promise<number> {
  const command = commandLineOf([findExecutable(program, process.env.PATH ?? '', '.') ?? program, ...args])
  const env = programEnvironment({ ...process.env, KUBECONFIG: kubeconfig })
  const child = spawn(command.file, command.args, {
    stdio: 'inherit',
    env,
    windowsVerbatimArguments: command.windowsVerbatimArguments
  })
  // On Windows, the console sends Ctrl-C to the program too, and `kill` would not let it clean up.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => hasSignals && child.kill(signal))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGTERM']))
  })
}

/**
 * Runs the program of `kabuki up -- PROGRAM`. If the program cannot start, this prints the reason and resolves to 127.
 */
export const runUserProgramOrReport = (
  [program = '', ...args]: readonly string[],
  kubeconfig: string
): Promise<number> =>
  runUserProgram(program, args, kubeconfig).catch((error: NodeJS.ErrnoException) => {
    writeError(`kabuki: ${program} did not start: ${error.code === 'ENOENT' ? 'command not found' : error.message}\n`)
    return 127
  })
