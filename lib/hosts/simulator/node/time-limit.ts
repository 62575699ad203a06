// Runs synchronous work under a limit of real time. V8's script timeout interrupts any code, even a regular expression.
//
// Interrupted work runs no `finally` block, so whatever it was changing is unusable afterwards.

import { createContext, Script } from 'node:vm'

const script = new Script('work()')
let context: Record<string, unknown> | undefined

export const timedOut = Symbol('timed out')

export function runWithin<R>(limitMs: number, work: () => R): R | typeof timedOut {
  context ??= createContext()
  context.work = work
  try {
    return script.runInContext(context, { timeout: limitMs })
  } catch (error) {
    if ((error as NodeJS.ErrnoException | undefined)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return timedOut
    throw error
  } finally {
    context.work = undefined
  }
}
