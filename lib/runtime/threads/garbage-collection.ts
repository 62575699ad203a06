// Runs a full garbage collection in this thread, for garbage that V8 would keep for too long.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

const threadExitsPerCollection = 16

let collect: (() => void) | undefined
let threadExits = 0

export function collectGarbage(): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc')
    // This can be undefined if another thread has just reset the flag.
    collect = runInNewContext('globalThis.gc') as typeof collect
    // Reset the flag, because new threads cannot use their code cache while V8's flags differ.
    setFlagsFromString('--no-expose-gc')
  }
  collect?.()
}

/**
 * A thread that has exited leaves its shared buffers and its Worker to the main thread. V8 counts neither as memory
 * pressure, so it would let hundreds pile up. They take two full collections to free, because comlink's finalizer keeps
 * the Worker during the first.
 */
export function collectAfterThreadExit(): void {
  if (++threadExits % threadExitsPerCollection === 0) setImmediate(collectGarbage)
}
