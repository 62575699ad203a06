// Locates the executables that a lab runs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { unpackDebianPackage } from '../debian-packages.js'

export const findOnPath = (program: string): string | undefined =>
  process.env.PATH?.split(path.delimiter).find(folder => fs.existsSync(path.join(folder, program)))

/** Returns the folder that contains a program, from the PATH or else from an unpacked Debian package. */
export const findProgramFolder = (program: string, debian: string, folder: string): string =>
  findOnPath(program) ?? path.join(unpackDebianPackage(debian), folder)

/** Returns a message that lists the programs missing from the PATH, or undefined if none are. */
export function missingProgramsMessage(programs: readonly string[]): string | undefined {
  const missing = programs.filter(program => findOnPath(program) === undefined)
  return missing.length === 0 ? undefined : `not on the PATH: ${missing.join(', ')}`
}
