// Reads a file into memory that goes back to the system when it is freed.

import * as fs from 'node:fs'
import { allocateReleasable } from '../../std/index.js'

export function readLargeFile(file: string): Uint8Array {
  const descriptor = fs.openSync(file, 'r')
  try {
    const { size } = fs.fstatSync(descriptor)
    const bytes = allocateReleasable(size)
    let length = 0
    while (length < size) {
      const read = fs.readSync(descriptor, bytes, length, size - length, length)
      if (read === 0) break
      length += read
    }
    return bytes.subarray(0, length)
  } finally {
    fs.closeSync(descriptor)
  }
}
