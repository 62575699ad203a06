// Programs: where those are that a lab runs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { unpacked } from '../debian.js'

export const onPath = (program: string): string | undefined =>
  process.env.PATH?.split(path.delimiter).find(folder => fs.existsSync(path.join(folder, program)))

/** The folder of a program: on the PATH, or else in Debian's package. */
export const folderOf = (program: string, debian: string, folder: string): string => onPath(program) ?? path.join(unpacked(debian), folder)

/** A sentence that names those that are not on the PATH, if any. */
export function missingOf(programs: readonly string[]): string | undefined {
  const missing = programs.filter(program => onPath(program) === undefined)
  return missing.length === 0 ? undefined : `not on the PATH: ${missing.join(', ')}`
}
