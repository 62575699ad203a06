// Guest: a program of the user's in this terminal, that finds a cluster by KUBECONFIG.

import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { writeError } from './output.js'

/** Its exit code, as shells have it. Rejects if it cannot be started. */
export function runGuest(program: string, args: readonly string[], kubeconfig: string): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, KUBECONFIG: kubeconfig } })
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGTERM']))
  })
}

/** The same for `kabuki up -- PROGRAM`: one that cannot be started is told of, and has 127. */
export const attend = ([program = '', ...args]: readonly string[], kubeconfig: string): Promise<number> =>
  runGuest(program, args, kubeconfig).catch((error: NodeJS.ErrnoException) => {
    writeError(`kabuki: ${program} did not start: ${error.code === 'ENOENT' ? 'there is no such program' : error.message}\n`)
    return 127
  })
