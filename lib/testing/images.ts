// Images: programs of this machine as images of a test's cluster.

import * as path from 'node:path'
import type { ListedProgram, ProgramOptions } from '../cluster/index.js'

/** As `kabuki image`. `reset()` undoes none of them. */
export interface ImageMethods {
  /** Makes a program of this machine an image: `add('shop:1', ['node', 'server.js'])`. Pods that wait for it start at once. */
  add(name: string, command: readonly string[], options?: ProgramOptions): Promise<void>
  /** Its containers go on, but none starts any more. */
  remove(name: string): Promise<void>
  list(): Promise<readonly ListedProgram[]>
}

export const imageMethods = (ask: (method: string, params: unknown) => Promise<unknown>): ImageMethods => ({
  async add(name, command, { cwd = '.', env, ...options } = {}) {
    await ask('addProgram', { ...options, name, command, cwd: path.resolve(cwd), env: { PATH: process.env.PATH ?? '', ...env } })
  },
  async remove(name) {
    if ((await ask('removeProgram', { name })) === null) throw new Error(`no program was added as ${name}`)
  },
  list: () => ask('programs', {}) as Promise<readonly ListedProgram[]>
})
