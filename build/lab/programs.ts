// Locates the executables that a lab runs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { unpacked } from '../debian.js'

export const onPath = (program: string): string | undefined =>
  process.env.PATH?.split(path.delimiter).find(folder => fs.existsSync(path.join(folder, program)))

/** Returns the folder that contains a program, from the PATH or else from an unpacked Debian package. */
export const folderOf = (program: string, debian: string, folder: string): string => onPath(program) ?? path.join(unpacked(debian), folder)

/** Returns a message that lists the programs missing from the PATH, or undefined if none are. */
export function missingOf(programs: readonly string[]): string | undefined {
  const missing = programs.filter(program => onPath(program) === undefined)
  return missing.length === 0 ? undefined : `not on the PATH: ${missing.join(', ')}`
}
