// Implements Tab completion at a shell prompt, for command names and file names.

import type { FileView } from '../../../filesystem/index.js'

export interface Completions {
  readonly word: string // The partial word before the cursor.
  readonly candidates: readonly string[] // The possible complete words, each followed by a slash or a space.
}

const wordPattern = /(?:[^\s;|&<>=()'"`]|\\.)*$/
const commandPositionPattern = /(?:^|[;|&(]|\b(?:then|do|else|exec|xargs|time)\s)\s*\S*$/
const candidatesMax = 500

export async function completionsOf(
  { fs, cwd }: { readonly fs: FileView; readonly cwd: string },
  beforeCursor: string
): Promise<Completions> {
  const word = wordPattern.exec(beforeCursor)?.[0] ?? ''
  const slash = word.lastIndexOf('/') + 1
  const [folder, prefix] = [word.slice(0, slash), word.slice(slash)]
  const isCommand = slash === 0 && commandPositionPattern.test(beforeCursor)
  const directory = isCommand ? '/bin' : fs.resolvePath(cwd, folder || '.')
  const names = (await fs.readdir(directory).catch(() => [])).filter(
    name => name.startsWith(prefix) && (prefix !== '' || !name.startsWith('.'))
  )
  const limited = names.slice(0, candidatesMax)
  const isFolder = async (name: string): Promise<boolean> =>
    (await fs.stat(`${directory}/${name}`).catch(() => undefined))?.isDirectory === true
  const candidates = await Promise.all(
    limited.map(async name => `${folder}${name}${!isCommand && (await isFolder(name)) ? '/' : ' '}`)
  )
  return { word, candidates: candidates.sort() }
}

/** Returns the longest prefix that all of the strings share. */
export function commonPrefix(texts: readonly string[]): string {
  const [first = '', ...others] = texts
  let length = first.length
  for (const other of others) while (!other.startsWith(first.slice(0, length))) length--
  return first.slice(0, length)
}
