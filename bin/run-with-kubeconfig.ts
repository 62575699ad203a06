// Runs a user's program in this terminal, with KUBECONFIG pointing at the cluster.

import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { writeError } from './output.js'

/** Resolves to the exit code as a shell would report it. Rejects if the program cannot start. */
export function runUserProgram(program: string, args: readonly string[], kubeconfig: string): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, KUBECONFIG: kubeconfig } })
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGTERM']))
  })
}

/** Runs the program of `kabuki up -- PROGRAM`. If the program cannot start, this prints the reason and resolves to 127. */
export const runUserProgramOrReport = ([program = '', ...args]: readonly string[], kubeconfig: string): Promise<number> =>
  runUserProgram(program, args, kubeconfig).catch((error: NodeJS.ErrnoException) => {
    writeError(`kabuki: ${program} did not start: ${error.code === 'ENOENT' ? 'command not found' : error.message}\n`)
    return 127
  })
