// Keeps kabuki's state out of git, because it holds keys, Secrets and the output of containers. The user's own files
// are never ignored.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { openFile } from './open-file.js'

/** The folder in which commands keep their state by default. Everything in it is kabuki's. */
export const stateFolderName = '.kabuki'

const ignoreFile = '.gitignore'
const heading = '# These files of kabuki can hold keys and Secrets.'
const everything = '*'
const ownRules = [heading, everything, ''].join()

/** Creates a private folder. Git ignores it, unless it already has files of the user or is the working directory. */
export function makeStateFolder(folder: string): void {
  // With a relative path, Node retries forever if the working directory has been deleted.
  fs.mkdirSync(path.resolve(folder), { recursive: true, mode: 0o700 })
  ignoreStateFolder(folder, [])
}

/**
 * `entries` are the names that kabuki creates in the folder, in which `*` stands for any text. If the folder has other
 * files, git ignores only these names. The `likelyEntries` are not other files, but a user could have them too.
 */
export function ignoreStateFolder(
  folder: string,
  entries: readonly string[],
  likelyEntries: readonly string[] = []
): void {
  const absolute = path.resolve(folder)
  const parents = [path.resolve(absolute, '..'), path.resolve(absolute, '../..')]
  for (const parent of parents.filter(isDefaultFolder)) ignoreFolder(parent)
  if (isDefaultFolder(absolute) || hasOnly(absolute, [...entries, ...likelyEntries])) ignoreFolder(absolute)
  else ignoreEntries(absolute, entries)
}

/** Makes git ignore a folder in which only kabuki writes. */
export const ignoreFolder = (folder: string): void => addRules(folder, [everything])

export function ignoreEntries(folder: string, entries: readonly string[]): void {
  const rules = entries.map(name => `/${name}`)
  addRules(folder, rules)
}

const isDefaultFolder = (folder: string): boolean => path.basename(folder) === stateFolderName

/** The user will add files to the working directory, even if it has none yet. */
function hasOnly(folder: string, entries: readonly string[]): boolean {
  if (`${process.cwd()}${path.sep}`.startsWith(path.join(fs.realpathSync(folder), path.sep))) return false
  const patterns = entries.map(entry => new RegExp(`^${entry.replaceAll('.', '\\.').replaceAll('*', '.*')}$`))
  const isOwn = (name: string): boolean =>
    patterns.some(pattern => pattern.test(name)) || rulesIn(path.join(folder, name)).join() === ownRules
  return fs.readdirSync(folder).every(isOwn)
}

function rulesIn(folder: string): string[] {
  try {
    return fs.readFileSync(path.join(folder, ignoreFile), 'utf8').split(/\r?\n/)
  } catch {
    return []
  }
}

/** Existing rules stay. Git does not follow a link in this place, and neither does this function. */
function addRules(folder: string, rules: readonly string[]): void {
  const existing = rulesIn(folder)
  const missing = rules.filter(rule => !existing.includes(rule))
  if (missing.length === 0 || existing.includes(everything)) return
  const separator = existing.some(line => line !== '') ? '\n' : ''
  const { O_WRONLY, O_CREAT, O_APPEND, O_NOFOLLOW } = fs.constants
  using opened = openFile(path.join(folder, ignoreFile), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW, 0o644)
  fs.writeFileSync(opened.fd, `${separator}${[heading, ...missing].join('\n')}\n`)
}
