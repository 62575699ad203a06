// importCompiled: the text that `compile` wrote, as a module of this thread.

import type { Compiled } from '../index.js'

export const importCompiled = (text: string): Promise<Compiled> =>
  import(`data:text/javascript;base64,${Buffer.from(text).toString('base64')}`)
