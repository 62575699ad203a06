// Lets the user remove a data directory in which containers wrote as other users.
//
// Removing a file only needs access to its directory. So on shutdown, each directory that the user cannot empty is given to the user, and
// its owner and mode are saved for the next start. Both steps run as root of the cluster's user namespace.
//
// Pods control these directories, so names are treated as bytes (Latin-1), links are not followed, and nothing below `depthMax` is changed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { depthMax, Handle, unless } from '../../containers/directories/index.js'

/**
 * A directory whose owner or mode must change, or an ancestor of one. `was` holds the original owner and mode, and
 * `below` holds the subdirectories.
 */
interface Note {
  readonly name: string
  readonly was?: { readonly uid: number; readonly mode: number }
  readonly below: readonly Note[]
}

type Access = NonNullable<Note['was']>

const notesFile = 'owners.jsonl'
const ownerMay = 0o700
const modeMask = 0o7777
/** These errors mean that the directory is gone, or that its owner is not mapped in this namespace. */
const passedOver = ['ENOENT', 'EACCES', 'EPERM', 'EINVAL', 'EROFS']

/**
 * Makes the user the owner of every directory that they could not empty, after saving the original owners and modes.
 * Returns true if there were any.
 */
export function yieldDirectories(dataDir: string): boolean {
  const top = Handle.trusted(dataDir)
  try {
    const notes = notesBelow(top, depthMax)
    if (notes.length === 0) return false
    fs.appendFileSync(path.join(dataDir, notesFile), `\n${JSON.stringify(notes)}`, { mode: 0o600, flush: true })
    change(top, notes, ({ mode }) => ({ uid: 0, mode: mode | ownerMay }))
    return true
  } finally {
    top.close()
  }
}

/**
 * Restores the saved owners and modes. `uids` is the number of UIDs in this namespace. If a saved owner is outside that
 * range, this keeps the saved file and throws an error with advice.
 */
export function restoreDirectories(dataDir: string, uids: number): void {
  const file = path.join(dataDir, notesFile)
  if (!fs.existsSync(file)) return
  const notes = fs.readFileSync(file, 'utf8').split('\n').flatMap(notesIn)
  const isForeign = ({ was, below }: Note): boolean => (was?.uid ?? 0) >= uids || below.some(isForeign)
  if (notes.some(isForeign))
    throw new Error(
      `volumes in ${dataDir} belong to users that containers cannot have now: restore this user's range in /etc/subuid and newuidmap, or choose another --data-dir`
    )
  const top = Handle.trusted(dataDir)
  try {
    change(top, notes, was => was)
  } finally {
    top.close()
  }
  fs.rmSync(file)
}

/** A truncated line is ignored, because directories are changed only after their line is fully written. */
function notesIn(line: string): readonly Note[] {
  try {
    return JSON.parse(line)
  } catch {
    return []
  }
}

function notesBelow(parent: Handle, levels: number): readonly Note[] {
  const notes: Note[] = []
  const entries = levels === 0 ? [] : fs.readdirSync(parent.path, { withFileTypes: true, encoding: 'latin1' })
  for (const { name } of entries.filter(entry => entry.isDirectory()))
    withDirectory(parent, name, directory => {
      const { uid, mode } = directory.stats
      const below = notesBelow(directory, levels - 1)
      if (uid !== 0 || (mode & ownerMay) !== ownerMay) notes.push({ name, was: { uid, mode: mode & modeMask }, below })
      else if (below.length > 0) notes.push({ name, below })
    })
  return notes
}

function change(parent: Handle, notes: readonly Note[], accessOf: (was: Access) => Access): void {
  for (const { name, was, below } of notes)
    withDirectory(parent, name, directory => {
      change(directory, below, accessOf)
      if (was === undefined) return
      const { uid, mode } = accessOf(was)
      fs.chownSync(directory.path, uid, -1)
      fs.chmodSync(directory.path, mode)
    })
}

const withDirectory = (parent: Handle, name: string, use: (directory: Handle) => void): void =>
  void unless(passedOver, () => {
    const handle = Handle.at(parent.pathOf(Buffer.from(name, 'latin1')))
    try {
      if (handle?.stats.isDirectory() === true) use(handle)
    } finally {
      handle?.close()
    }
  })
