// Reads the text of a file that an option names.

import { readFileSync } from 'node:fs'
import { decodeTextFile } from '../../lib/runtime/std/index.js'
import { describeReadError } from '../output.js'

export function readOptionFile(file: string): string {
  try {
    return decodeTextFile(readFileSync(file))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new Error(code === undefined ? `${file}: ${message}` : describeReadError(file, error))
  }
}
