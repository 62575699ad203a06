// Prepares the file that `--junit` names. Emptying it first reveals an unwritable path early, and leaves no stale
// report behind.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { writePrivateOutput } from '../../lib/runtime/platform/index.js'

export function emptyJunitFile(file: string): string {
  // If the user forgets the report's name, the next argument (a manifest or a source file) must not be overwritten.
  if (existsSync(file) && statSync(file).isFile() && !/^\s*(<|$)/.test(readFileSync(file, 'utf8')))
    throw new Error(`${file} contains something other than XML: choose another file for --junit`)
  writePrivateOutput(file, '')
  return file
}
