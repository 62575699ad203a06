// Renames a file over another one. Windows refuses that while any process, such as a virus scanner, has either open.

import { renameSync } from 'node:fs'
import { isWindows } from './operating-system.js'

const retriesMax = 10 // The delays double from 1 ms, and add up to a second.

/** On Windows, the caller must have closed `to`. */
export function replaceFile(from: string, to: string): void {
  for (let retries = 0; ; retries++) {
    try {
      renameSync(from, to)
      return
    } catch (error) {
      const isLocked = isWindows && ['EPERM', 'EACCES', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '')
      if (!isLocked || retries === retriesMax) throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1 << retries)
    }
  }
}
