// Implements Tab completion at a shell prompt, for command names and file names.

import type { FileView } from '../../../filesystem/index.js'

export interface Completions {
  readonly word: string // The partial word before the cursor.
  readonly found: readonly string[] // The possible complete words, each followed by a slash or a space.
}

const wordPattern = /(?:[^\s;|&<>=()'"`]|\\.)*$/
const startPattern = /(?:^|[;|&(]|\b(?:then|do|else|exec|xargs|time)\s)\s*\S*$/
const foundMax = 500

export async function completionsOf({ fs, cwd }: { readonly fs: FileView; readonly cwd: string }, before: string): Promise<Completions> {
  const word = wordPattern.exec(before)?.[0] ?? ''
  const slash = word.lastIndexOf('/') + 1
  const [folder, part] = [word.slice(0, slash), word.slice(slash)]
  const isCommand = slash === 0 && startPattern.test(before)
  const at = isCommand ? '/bin' : fs.resolvePath(cwd, folder || '.')
  const names = (await fs.readdir(at).catch(() => [])).filter(name => name.startsWith(part) && (part !== '' || !name.startsWith('.')))
  const shown = names.slice(0, foundMax)
  const isFolder = async (name: string): Promise<boolean> => (await fs.stat(`${at}/${name}`).catch(() => undefined))?.isDirectory === true
  const found = await Promise.all(shown.map(async name => `${folder}${name}${!isCommand && (await isFolder(name)) ? '/' : ' '}`))
  return { word, found: found.sort() }
}

/** Returns the longest prefix that all of the strings share. */
export function commonStart(texts: readonly string[]): string {
  const [first = '', ...others] = texts
  let length = first.length
  for (const other of others) while (!other.startsWith(first.slice(0, length))) length--
  return first.slice(0, length)
}
