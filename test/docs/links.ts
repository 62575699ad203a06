// Finds dead links and paths in documentation. The functions take pages and files as arguments, so they work for both a
// checkout and an unpacked package.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { listRecursively } from '../support/host.js'

export interface TextFile {
  readonly path: string
  readonly text: string
}

/** Returns true if a file or folder exists at a path relative to the root. */
export type Exists = (path: string) => boolean

/** Reads the files whose paths match `name`, directly in the root and recursively in the given folders. */
export function readTextFiles(root: string, folders: readonly string[], name: RegExp): TextFile[] {
  const below = (folder: string): string[] =>
    listRecursively(posix.join(root, folder)).map(path => posix.join(folder, path))
  return [...readdirSync(root), ...folders.flatMap(below)]
    .filter(path => name.test(path) && !path.includes('node_modules'))
    .map(path => ({ path, text: readFileSync(posix.join(root, path), 'utf8') }))
}

export const readMarkdownPages = (root: string): TextFile[] => readTextFiles(root, ['docs', 'examples'], /\.md$/)

export const existsIn =
  (root: string): Exists =>
  path =>
    existsSync(posix.join(root, path))

const proseOf = (text: string): string => text.replace(/^```.*?^```/gms, '')

/** Generates anchors as GitHub does. A repeated heading gets a numeric suffix. */
function anchorsOf(text: string): string[] {
  const names = [...proseOf(text).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-')
  )
  return names.map((name, at) => {
    const before = names.slice(0, at).filter(other => other === name).length
    return before === 0 ? name : `${name}-${before}`
  })
}

/** Returns a message for each relative link or image whose file or heading is missing. */
export function deadLinks(pages: readonly TextFile[], exists: Exists): string[] {
  const anchors = new Map(pages.map(({ path, text }) => [path, anchorsOf(text)]))
  return pages.flatMap(({ path, text }) =>
    [...proseOf(text).matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].flatMap(([, target = '']) => {
      const [file = '', anchor] = target.split('#')
      const to = file === '' ? path : posix.join(posix.dirname(path), file)
      const isValid = !to.startsWith('..') && exists(to) && (anchor === undefined || anchors.get(to)?.includes(anchor))
      return isValid ? [] : [`${path} links to ${target}, which is not there`]
    })
  )
}

/**
 * Returns a message for each missing path that a text mentions under the given top-level folders. A path to a compiled
 * file is checked against its source.
 */
export function deadPaths(texts: readonly TextFile[], topFolders: readonly string[], exists: Exists): string[] {
  const paths = new RegExp(`(?<![\\w./-])(?:dist/)?((?:${topFolders.join('|')})/[\\w./*<-]*[\\w*<])`, 'g')
  return texts.flatMap(({ path, text }) =>
    [...text.matchAll(paths)].flatMap(([mention, source = '']) => {
      const fixed = source.replace(/[^/]*[*<].*/, '') // For a pattern, only its folder is checked.
      return exists(fixed.replace(/\.js$/, '.ts')) ? [] : [`${path} names ${mention}, which is not there`]
    })
  )
}
