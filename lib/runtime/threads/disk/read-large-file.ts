// Reads a file into memory that goes back to the system when it is freed.

import * as fs from 'node:fs'
import { openFile } from '../../platform/index.js'
import { allocateReleasable } from '../../std/index.js'

export function readLargeFile(file: string): Uint8Array {
  using opened = openFile(file, 'r')
  const { size } = fs.fstatSync(opened.fd)
  const bytes = allocateReleasable(size)
  let length = 0
  while (length < size) {
    const read = fs.readSync(opened.fd, bytes, length, size - length, length)
    if (read === 0) break
    length += read
  }
  return bytes.subarray(0, length)
}
