// Owners: lets the user remove a data directory in which containers wrote as other users.
//
// To remove a file one needs only its directory. So when a cluster ends, each directory that the user could not empty is given to the user, and
// a file notes its owner and mode; the next start puts them back. Both run as root of the cluster's user namespace.
//
// Pods name these directories: paths are bytes, kept as Latin 1, and none is followed through a link.

import * as fs from 'node:fs'
import * as path from 'node:path'

type Note = readonly [relative: string, uid: number, mode: number]

const notesFile = 'owners.jsonl'
const ownerMay = 0o700
const modeMask = 0o7777

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1')

/** Returns how many it found. They are noted before they change. */
export function yieldDirectories(dataDir: string): number {
  const root = fs.realpathSync(dataDir, 'latin1')
  const notes: Note[] = []
  const left = ['']
  for (let relative = left.pop(); relative !== undefined; relative = left.pop())
    withDirectory(root + relative, (descriptor, opened) => {
      const { uid, mode } = fs.fstatSync(descriptor)
      if (relative !== '' && (uid !== 0 || (mode & ownerMay) !== ownerMay)) notes.push([relative, uid, mode & modeMask])
      for (const entry of fs.readdirSync(opened, { withFileTypes: true, encoding: 'latin1' }))
        if (entry.isDirectory()) left.push(`${relative}/${entry.name}`)
    })
  if (notes.length === 0) return 0
  fs.appendFileSync(path.join(dataDir, notesFile), `\n${JSON.stringify(notes)}`, { mode: 0o600, flush: true })
  for (const [relative, , mode] of notes) give(root + relative, 0, mode | ownerMay)
  return notes.length
}

export function restoreDirectories(dataDir: string): void {
  const file = path.join(dataDir, notesFile)
  if (!fs.existsSync(file)) return
  const root = fs.realpathSync(dataDir, 'latin1')
  for (const [relative, uid, mode] of fs.readFileSync(file, 'utf8').split('\n').flatMap(notesIn)) give(root + relative, uid, mode)
  fs.rmSync(file)
}

/** A line that was cut short has changed nothing. */
function notesIn(line: string): readonly Note[] {
  try {
    return JSON.parse(line)
  } catch {
    return []
  }
}

const give = (directory: string, uid: number, mode: number): void =>
  withDirectory(directory, descriptor => {
    fs.fchownSync(descriptor, uid, -1)
    fs.fchmodSync(descriptor, mode)
  })

/** Passes over one that is gone, is a link or lies behind one, or belongs to nobody of this namespace. */
function withDirectory(directory: string, use: (descriptor: number, opened: string) => void): void {
  let descriptor: number | undefined
  try {
    descriptor = fs.openSync(bytesOf(directory), fs.constants.O_DIRECTORY | fs.constants.O_NOFOLLOW)
    const opened = `/proc/self/fd/${descriptor}`
    if (fs.readlinkSync(opened, 'latin1') === directory) use(descriptor, opened)
  } catch {
    // See above.
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor)
  }
}
