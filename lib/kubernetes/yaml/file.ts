// YAML file: the one reader of what users write by hand: manifests, static pods, and the files that options name.
//
// It takes YAML or JSON as kubectl does: with a byte order mark before any document, any line ends, and empty documents, such as the one after a
// closing `---`. Bytes become text before, by `savedText`.

import { type ScalarNode, treesOf, type YamlNode } from './parser.js'
import { documentsIn, type ReadYaml } from './reader.js'

/** What all documents hold, but for empty ones. Throws an Error that says what is wrong, and in which line. */
export const readDocuments = (text: string): readonly unknown[] => filled(text).map(({ value }) => value)

/** A file of settings: one document in which no key stands twice. Null: it is empty. Throws as `readDocuments` does. */
export function readSettings(text: string): unknown {
  const [first, ...others] = filled(text)
  if (others.length > 0) throw new Error(`it holds ${others.length + 1} documents, with --- between them: keep one`)
  if (first?.duplicates !== undefined) throw new Error(first.duplicates.split('\n')[1]?.trim())
  return first?.value ?? null
}

/** The line of each key and item in a text that `readSettings` took, by its path: `steps[0].wait`. What an alias stands for has no lines. */
export function linesOfPaths(text: string): ReadonlyMap<string, number> {
  const lines = new Map<string, number>()
  const visit = (node: YamlNode, path: string): void => {
    if (node.type !== 'list' && node.type !== 'map') return
    for (const [at, item] of node.items.entries()) {
      const key = node.type === 'map' ? node.items[at - 1] : item
      if (node.type === 'map' && (at % 2 === 0 || key?.type !== 'scalar')) continue
      const own = node.type === 'list' ? `${path}[${at}]` : `${path}${path && '.'}${(key as ScalarNode).text}`
      if (own.length > pathLengthMax) continue
      lines.set(own, (key as YamlNode).line)
      visit(item, own)
    }
  }
  for (const tree of treesOf(text.replace(marks, '').replace(/\r\n?/g, '\n'))) visit(tree, '')
  return lines
}

/** A path repeats all keys above it, so long ones would take memory out of proportion to the text. */
const pathLengthMax = 256

/** Files that were joined by `cat` each bring their own mark. */
const marks = /^\ufeff/gm

function filled(given: string): readonly ReadYaml[] {
  const text = given.includes('\ufeff') ? given.replace(marks, '') : given
  return [...documentsIn(text)].filter(({ value }) => value !== null)
}
