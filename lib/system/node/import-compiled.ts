// importCompiled: the text that `compile` wrote, as a module of this thread.

import type { Compiled } from '../index.js'

export function importCompiled(text: string): Promise<Compiled> {
  const url = `data:text/javascript;base64,${Buffer.from(text).toString('base64')}`
  return import(url)
}
