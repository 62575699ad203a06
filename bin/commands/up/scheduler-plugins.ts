// Reads `--scheduler-plugin ./luck.mjs`. Each module is imported once here to check what it exports.

import { existsSync } from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import { defaultPlugins, type UserPlugin } from '../../../lib/kubernetes/scheduler/index.js'

export async function loadSchedulerPlugins(files: readonly string[]): Promise<readonly UserPlugin[]> {
  const plugins: UserPlugin[] = []
  for (const file of files) {
    const pluginError = (reason: string): Error => new Error(`--scheduler-plugin ${file}: ${reason}`)
    const full = path.resolve(file)
    if (!existsSync(full)) throw pluginError('the file does not exist')
    const url = pathToFileURL(full).href
    const module = (await import(url).catch((error: unknown) => {
      throw pluginError(error instanceof Error ? error.message : String(error))
    })) as { readonly default?: Readonly<Record<string, unknown>> }
    const { name, filter, score, weight = 1 } = module.default ?? {}
    if (typeof name !== 'string' || !/^[A-Za-z]\w*$/.test(name))
      throw pluginError('its default export needs a name, such as Luck')
    if (typeof filter !== 'function' && typeof score !== 'function')
      throw pluginError('its default export needs a filter function, a score function, or both')
    if (!Number.isInteger(weight) || (weight as number) < 1)
      throw pluginError('its weight must be a whole number above 0')
    if ([...defaultPlugins, ...plugins].some(plugin => plugin.name === name))
      throw pluginError(`a plugin named ${name} already exists`)
    plugins.push({
      name,
      url,
      filters: typeof filter === 'function',
      scores: typeof score === 'function',
      weight: weight as number
    })
  }
  return plugins
}
