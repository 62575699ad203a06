// Reads files from an unpacked image as its containers would see them. The image is never modified, so a path cannot
// change after it has been checked.
//
// Symlinks and `..` are resolved as if the image's directory were `/`.

import * as fs from 'node:fs'

const linksMax = 40
const fileBytesMax = 4 << 20

/** Resolves `name` to an absolute path within the image. The result contains no symlinks and need not exist. */
export function resolveIn(root: string, name: string): string {
  const [done, left] = [[] as string[], name.split('/')]
  for (let links = 0; left.length > 0; ) {
    const part = left.shift() as string
    if (part === '..') done.pop()
    if (part === '' || part === '.' || part === '..') continue
    const at = `/${[...done, part].join('/')}`
    if (statIn(root, at)?.isSymbolicLink() !== true) done.push(part)
    else if (++links > linksMax) throw new Error(`${name}: too many levels of symbolic links`)
    else {
      const target = fs.readlinkSync(root + at)
      if (target.startsWith('/')) done.length = 0
      left.unshift(...target.split('/'))
    }
  }
  return `/${done.join('/')}`
}

/** Only the last segment of `resolved` may be a symlink. */
export function statIn(root: string, resolved: string): fs.Stats | undefined {
  try {
    return fs.lstatSync(root + resolved)
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

/** Returns the file's text, or an empty string if the path is not a regular file. */
export function textIn(root: string, name: string): string {
  const resolved = resolveIn(root, name)
  const stats = statIn(root, resolved)
  if (stats?.isFile() !== true) return ''
  if (stats.size > fileBytesMax) throw new Error(`${name} of the image is larger than ${fileBytesMax >> 20} MiB`)
  return fs.readFileSync(root + resolved, 'utf8')
}
