// Stores any Linux file name in a directory of the host, so that two names never share a file and none leads outside.
//
// A file keeps its name on disk whenever it can, because host programs share volumes, and earlier releases stored plain
// names. It gets an escaped name only if Windows forbids the plain one, or if the filesystem takes that for another
// file's name. The filesystem itself is asked, since each has its own rules for case, Unicode and short names.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { hasLinuxKernel, isWindows } from './operating-system.js'

/** `exact` filesystems store every name. `folding` ones may confuse similar names, and `windows` also forbids some. */
export type FileNameRules = 'exact' | 'folding' | 'windows'

export interface DiskEntry {
  readonly diskName: string
  readonly stats: fs.Stats
}

const escapedPrefix = '%=%'
/**
 * Marks a plain file that holds a symlink's target. Windows needs a privilege for real symlinks, and rewrites their
 * targets.
 */
const linkPrefix = '%@%'
const nameLengthMax = 255
// See "Naming Files, Paths, and Namespaces" in the Win32 documentation.
const forbiddenOnWindows = /[<>:"\\|?*\p{Cc}]|[. ]$|^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)/iu

/** Whether the host treats the name as one ordinary file name, and not as a path, a device or a stream. */
export const isAllowedFileName = (name: string): boolean => !isWindows || !forbiddenOnWindows.test(name)

/**
 * Linux has folding filesystems too, such as `/mnt/c` in WSL. They also find the directory by its name in another case.
 */
export function fileNameRulesOf(directory: string): FileNameRules {
  if (!hasLinuxKernel) return isWindows ? 'windows' : 'folding'
  const name = path.basename(directory)
  const otherCase = name === name.toUpperCase() ? name.toLowerCase() : name.toUpperCase()
  return otherCase !== name && lstat(path.join(directory, '..', otherCase))?.ino === fs.lstatSync(directory).ino
    ? 'folding'
    : 'exact'
}

const lstat = (file: string): fs.Stats | undefined => fs.lstatSync(file, { throwIfNoEntry: false })
const hasPrefix = (name: string): boolean => name.startsWith(escapedPrefix) || name.startsWith(linkPrefix)
const escapeName = (name: string): string =>
  name.replace(/[^a-z\d._-]+|\.$/g, run => Buffer.from(run).toString('hex').replace(/../g, '%$&'))
const foldName = (name: string): string => name.toLowerCase().toUpperCase().normalize('NFKD')

function unescapeName(diskName: string): string {
  if (!hasPrefix(diskName)) return diskName
  return diskName
    .slice(escapedPrefix.length)
    .replace(/(%[\da-f]{2})+/g, run => Buffer.from(run.replaceAll('%', ''), 'hex').toString())
}

/** Maps the names in one directory. Methods take the directory's path, because it may be moved. */
export class DiskNames {
  readonly rules: FileNameRules
  /** The spelling of each plain name on disk, by its folded form. This saves listing the directory for each lookup. */
  #spellings = new Map<string, string>()

  constructor(rules: FileNameRules) {
    this.rules = rules
  }

  list(directory: string): readonly string[] {
    return this.rules === 'exact'
      ? fs.readdirSync(directory)
      : [...new Set(this.#readSpellings(directory).map(unescapeName))]
  }

  find(directory: string, name: string): DiskEntry | undefined {
    const plain = this.#allowsPlain(name) ? lstat(`${directory}/${name}`) : undefined
    if (this.rules === 'exact') return plain && { diskName: name, stats: plain }
    if (plain === undefined) this.forget(name)
    else if (this.#spellings.get(foldName(name)) === name || this.#readSpellings(directory).includes(name))
      return { diskName: name, stats: plain }
    for (const prefix of [escapedPrefix, linkPrefix]) {
      const diskName = prefix + escapeName(name)
      const stats = diskName.length > nameLengthMax ? undefined : this.stat(`${directory}/${diskName}`)
      if (stats !== undefined) return { diskName, stats }
    }
    return undefined
  }

  /** Returns the name on disk for an entry that is about to be created or replaced. */
  choose(directory: string, name: string, isLinkFile: boolean): string {
    if (this.rules === 'exact') return name
    if (!isLinkFile) {
      const existing = this.find(directory, name)?.diskName
      if (existing !== undefined && !this.isLinkFile(existing)) return existing
      if (this.#allowsPlain(name) && lstat(`${directory}/${name}`) === undefined) {
        this.#spellings.set(foldName(name), name)
        return name
      }
    }
    const diskName = (isLinkFile ? linkPrefix : escapedPrefix) + escapeName(name)
    if (diskName.length > nameLengthMax)
      throw Object.assign(new Error('the escaped name is too long'), { code: 'ENAMETOOLONG' })
    return diskName
  }

  /** Call this when an entry has been removed or moved away. */
  forget(name: string): void {
    if (this.#spellings.size > 0 && this.#spellings.get(foldName(name)) === name) this.#spellings.delete(foldName(name))
  }

  /** Like `lstat`, but a link file appears as a symlink. */
  stat(file: string): fs.Stats | undefined {
    const stats = lstat(file)
    if (stats?.isFile() === true && this.isLinkFile(file)) stats.mode = fs.constants.S_IFLNK | 0o777
    return stats
  }

  get usesLinkFiles(): boolean {
    return this.rules === 'windows'
  }

  isLinkFile(file: string): boolean {
    return this.rules !== 'exact' && path.basename(file).startsWith(linkPrefix)
  }

  writeLink(file: string, target: string): void {
    if (this.isLinkFile(file)) fs.writeFileSync(file, target, { flag: 'wx' })
    else fs.symlinkSync(target, file)
  }

  readLink(file: string): string {
    return this.isLinkFile(file) && fs.lstatSync(file).isFile() ? fs.readFileSync(file, 'utf8') : fs.readlinkSync(file)
  }

  /** Moves a file into this directory. `replaced` is the path of the entry that has the new name now. */
  rename(from: string, to: string, replaced: string | undefined): void {
    if (replaced === from) return
    // Windows does not rename over an empty directory.
    if (this.rules === 'windows' && replaced === to && lstat(to)?.isDirectory() === true) fs.rmdirSync(to)
    fs.renameSync(from, to)
    if (replaced !== undefined && path.basename(replaced) !== path.basename(to)) fs.unlinkSync(replaced)
  }

  #allowsPlain(name: string): boolean {
    return this.rules === 'exact' || !(hasPrefix(name) || (this.rules === 'windows' && forbiddenOnWindows.test(name)))
  }

  #readSpellings(directory: string): readonly string[] {
    const diskNames = fs.readdirSync(directory)
    this.#spellings = new Map(diskNames.map(name => [foldName(name), name]))
    return diskNames
  }
}
