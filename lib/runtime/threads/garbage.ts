// Garbage: a full collection of this thread's heap, on request.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

export function collectGarbage(): void {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('globalThis.gc') as (() => void) | undefined // Another thread may just have reset the flag.
  setFlagsFromString('--no-expose-gc') // V8 takes no compiled code from a time when it had other options.
  collect?.()
}
