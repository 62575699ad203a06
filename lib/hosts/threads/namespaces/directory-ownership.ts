// Lets the user remove a data directory in which containers wrote as other users.
//
// Removing a file only needs access to its directory. So on shutdown, each directory that the user cannot empty is
// given to the user, and its owner and mode are saved for the next start. Both steps run as root of the cluster's user
// namespace.
//
// Pods control these directories, so names are treated as bytes (Latin-1), links are not followed, and nothing below
// `depthMax` is changed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { depthMax, ignoreErrors, PathHandle } from '../../../containers/directories/index.js'

/**
 * A directory whose owner or mode must change, or an ancestor of one. `was` holds the original owner and mode, and
 * `below` holds the subdirectories.
 */
interface OwnershipRecord {
  readonly name: string
  readonly was?: { readonly uid: number; readonly mode: number }
  readonly below: readonly OwnershipRecord[]
}

type Access = NonNullable<OwnershipRecord['was']>

const recordsFile = 'owners.jsonl'
const ownerRwx = 0o700
const modeMask = 0o7777
/** These errors mean that the directory is gone, or that its owner is not mapped in this namespace. */
const ignoredErrorCodes = ['ENOENT', 'EACCES', 'EPERM', 'EINVAL', 'EROFS']

/**
 * Makes the user the owner of every directory that they could not empty, after saving the original owners and modes.
 * Returns true if there were any.
 */
export function makeDirectoriesRemovable(dataDir: string): boolean {
  using top = PathHandle.openTrusted(dataDir)
  const records = collectRecords(top, depthMax)
  if (records.length === 0) return false
  fs.appendFileSync(path.join(dataDir, recordsFile), `\n${JSON.stringify(records)}`, { mode: 0o600, flush: true })
  applyOwnership(top, records, ({ mode }) => ({ uid: 0, mode: mode | ownerRwx }))
  return true
}

/**
 * Restores the saved owners and modes. `uids` is the number of UIDs in this namespace. If a saved owner is outside that
 * range, this keeps the saved file and throws an error with advice.
 */
export function restoreDirectoryOwners(dataDir: string, uids: number): void {
  const file = path.join(dataDir, recordsFile)
  if (!fs.existsSync(file)) return
  const records = fs.readFileSync(file, 'utf8').split('\n').flatMap(parseRecords)
  const hasUnmappedOwner = ({ was, below }: OwnershipRecord): boolean =>
    (was?.uid ?? 0) >= uids || below.some(hasUnmappedOwner)
  if (records.some(hasUnmappedOwner))
    throw new Error(
      `volumes in ${dataDir} belong to users that containers cannot have now: restore this user's range in /etc/subuid and newuidmap, or choose another --data-dir`
    )
  const top = PathHandle.openTrusted(dataDir)
  try {
    applyOwnership(top, records, was => was)
  } finally {
    top.close()
  }
  fs.rmSync(file)
}

/** A truncated line is ignored, because directories are changed only after their line is fully written. */
function parseRecords(line: string): readonly OwnershipRecord[] {
  try {
    return JSON.parse(line)
  } catch {
    return []
  }
}

function collectRecords(parent: PathHandle, levels: number): readonly OwnershipRecord[] {
  const records: OwnershipRecord[] = []
  const entries = levels === 0 ? [] : fs.readdirSync(parent.path, { withFileTypes: true, encoding: 'latin1' })
  for (const { name } of entries.filter(entry => entry.isDirectory()))
    withDirectory(parent, name, directory => {
      const { uid, mode } = directory.stats
      const below = collectRecords(directory, levels - 1)
      if (uid !== 0 || (mode & ownerRwx) !== ownerRwx)
        records.push({ name, was: { uid, mode: mode & modeMask }, below })
      else if (below.length > 0) records.push({ name, below })
    })
  return records
}

function applyOwnership(
  parent: PathHandle,
  records: readonly OwnershipRecord[],
  accessOf: (was: Access) => Access
): void {
  for (const { name, was, below } of records)
    withDirectory(parent, name, directory => {
      applyOwnership(directory, below, accessOf)
      if (was === undefined) return
      const { uid, mode } = accessOf(was)
      fs.chownSync(directory.path, uid, -1)
      fs.chmodSync(directory.path, mode)
    })
}

const withDirectory = (parent: PathHandle, name: string, use: (directory: PathHandle) => void): void =>
  void ignoreErrors(ignoredErrorCodes, () => {
    using handle = PathHandle.openNoFollow(parent.pathOf(Buffer.from(name, 'latin1')))
    if (handle?.stats.isDirectory() === true) use(handle)
  })
