// Imports the text that `compile` produced as a module in this thread.

import type { CompiledModule } from '../index.js'

export function importCompiled(text: string): Promise<CompiledModule> {
  const url = `data:text/javascript;base64,${Buffer.from(text).toString('base64')}`
  return import(url)
}
