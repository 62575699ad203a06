// Stops containers from creating symlinks that could escape a directory that is shared with a host program, which would
// follow them on the host. A symlink can be moved, so every target that is absolute or contains `..` is forbidden.
//
// A marker file next to the directory records this restriction for all threads and across restarts.

import * as fs from 'node:fs'
import * as path from 'node:path'

export const confinementOf = (directory: string): string => `${directory}.confined`

const mayLeadOut = (target: string): boolean => target.startsWith('/') || target.split('/').includes('..')

export const isLinkRefused = (directory: string, target: string): boolean => mayLeadOut(target) && fs.existsSync(confinementOf(directory))

/**
 * Restricts the symlinks in a directory, and throws if it already has one that could escape. Symlinks that the host
 * program creates later are not checked.
 */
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
