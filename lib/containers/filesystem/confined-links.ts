// ConfinedLinks: a program of the host follows links as the host does. So a directory that it is given gets no link from a container that could
// lead out of it: none that is absolute or has `..`, since a link can be moved.
//
// A file beside the directory says so, to all threads and after a restart.

import * as fs from 'node:fs'
import * as path from 'node:path'

export const confinementOf = (directory: string): string => `${directory}.confined`

const mayLeadOut = (target: string): boolean => target.startsWith('/') || target.split('/').includes('..')

export const isLinkRefused = (directory: string, target: string): boolean => mayLeadOut(target) && fs.existsSync(confinementOf(directory))

/** Throws an Error if it has such a link already. Those that the program makes later are its own affair. */
export function confineLinks(given: string): void {
  const directory = fs.realpathSync(given)
  if (fs.existsSync(confinementOf(directory))) return
  const link = linkOut(directory)
  if (link !== undefined) throw new Error(`its symlink ${path.relative(directory, link)} may point outside it`)
  fs.writeFileSync(confinementOf(directory), '')
}

function linkOut(directory: string): string | undefined {
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const at = path.join(directory, entry.name)
    const found = entry.isDirectory() ? linkOut(at) : entry.isSymbolicLink() && mayLeadOut(fs.readlinkSync(at)) ? at : undefined
    if (found !== undefined) return found
  }
  return undefined
}
