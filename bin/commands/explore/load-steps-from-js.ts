// Loads a JS module that replaces a directory of manifests. The module must export `steps`, and may export the other
// options in `exportNames`.

import { existsSync } from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ExploreOptions } from '../../../lib/testing/explore/runner/index.js'

const exportNames = ['steps', 'setup', 'always', 'eventually', 'ignore', 'env', 'cluster'] as const

export type StepsModule = Pick<ExploreOptions, (typeof exportNames)[number]>

/** Paths in the steps are relative to the module. */
export async function readStepsModule(file: string): Promise<StepsModule> {
  if (!existsSync(file)) throw new Error(`${file} does not exist`)
  const {
    default: defaultExport,
    'module.exports': _,
    ...namedExports
  } = await import(pathToFileURL(file).href).catch(error => {
    throw new Error(`${file} cannot be loaded: ${error instanceof Error ? error.message : error}`)
  })
  const exported: Partial<StepsModule> = {
    ...(Array.isArray(defaultExport) ? { steps: defaultExport } : defaultExport),
    ...namedExports
  }
  const unknown = Object.keys(exported).find(name => !exportNames.some(allowed => allowed === name))
  if (unknown !== undefined)
    throw new Error(`${file} exports ${unknown}; a steps module may only export ${exportNames.join(', ')}`)
  if (exported.steps === undefined)
    throw new Error(`${file} exports no steps: write \`export const steps = [{ name, apply }]\``)
  const resolveFromModule = (name: string): string =>
    path.isAbsolute(name) ? name : path.join(path.dirname(file), name)
  return {
    ...exported,
    steps: [exported.steps].flat().map(step => (typeof step === 'string' ? resolveFromModule(step) : step))
  }
}
