// FileText: a file that an option names, as text.

import { readFileSync } from 'node:fs'
import { savedText } from '../../lib/runtime/std/index.js'
import { unreadable } from '../output.js'

/** Throws an Error that says what to do. */
export function textOf(file: string): string {
  try {
    return savedText(readFileSync(file))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new Error(code === undefined ? `${file}: ${message}` : unreadable(file, error))
  }
}
