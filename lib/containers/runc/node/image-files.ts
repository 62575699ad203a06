// Reads files from an unpacked image as its containers would see them. The image is never modified, so a path cannot
// change after it has been checked.
//
// Symlinks and `..` are resolved as if the image's directory were `/`.

import * as fs from 'node:fs'

const linksMax = 40
const fileBytesMax = 4 << 20

/** Resolves `name` to an absolute path within the image. The result contains no symlinks and need not exist. */
export function resolveInImage(root: string, name: string): string {
  const [resolved, remaining] = [[] as string[], name.split('/')]
  for (let links = 0; remaining.length > 0;) {
    const segment = remaining.shift() as string
    if (segment === '..') resolved.pop()
    if (segment === '' || segment === '.' || segment === '..') continue
    const candidate = `/${[...resolved, segment].join('/')}`
    if (statInImage(root, candidate)?.isSymbolicLink() !== true) resolved.push(segment)
    else if (++links > linksMax) throw new Error(`${name}: too many levels of symbolic links`)
    else {
      const target = fs.readlinkSync(root + candidate)
      if (target.startsWith('/')) resolved.length = 0
      remaining.unshift(...target.split('/'))
    }
  }
  return `/${resolved.join('/')}`
}

/** Only the last segment of `resolved` may be a symlink. */
export function statInImage(root: string, resolved: string): fs.Stats | undefined {
  try {
    return fs.lstatSync(root + resolved)
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

/** Returns the file's text, or an empty string if the path is not a regular file. */
export function readImageText(root: string, name: string): string {
  const resolved = resolveInImage(root, name)
  const stats = statInImage(root, resolved)
  if (stats?.isFile() !== true) return ''
  if (stats.size > fileBytesMax) throw new Error(`${name} of the image is larger than ${fileBytesMax >> 20} MiB`)
  return fs.readFileSync(root + resolved, 'utf8')
}
