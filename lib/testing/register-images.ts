// Builds `cluster.images`, which registers local programs as container images.

import * as path from 'node:path'
import type { ListedProgram, ProgramOptions } from '../hosts/threads/index.js'

/** These methods work like `kabuki image`. `reset()` does not undo them. */
export interface ImageMethods {
  /**
   * Registers a local program as an image: `add('shop:1', ['node', 'server.js'])`. Pods that are waiting for it start
   * at once.
   */
  add(name: string, command: readonly string[], options?: ProgramOptions): Promise<void>
  /** Removes the image. Running containers continue, but no new ones start. */
  remove(name: string): Promise<void>
  list(): Promise<readonly ListedProgram[]>
}

export const createImageMethods = (
  callCluster: (method: string, params: unknown) => Promise<unknown>
): ImageMethods => ({
  async add(name, command, { cwd = '.', env, ...options } = {}) {
    await callCluster('addProgram', {
      ...options,
      name,
      command,
      cwd: path.resolve(cwd),
      env: { PATH: process.env.PATH ?? '', ...env }
    })
  },
  async remove(name) {
    if ((await callCluster('removeProgram', { name })) === null) throw new Error(`no program was added as ${name}`)
  },
  list: () => callCluster('programs', {}) as Promise<readonly ListedProgram[]>
})
