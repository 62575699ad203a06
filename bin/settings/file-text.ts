// Reads the text of a file that an option names.

import { readFileSync } from 'node:fs'
import { savedText } from '../../lib/runtime/std/index.js'
import { unreadable } from '../output.js'

export function textOf(file: string): string {
  try {
    return savedText(readFileSync(file))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new Error(code === undefined ? `${file}: ${message}` : unreadable(file, error))
  }
}
