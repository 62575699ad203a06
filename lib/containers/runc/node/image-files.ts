// ImageFiles: reading an unpacked image as its containers would. Nobody writes there, so a path that was checked stays as it is.
//
// Guarantee: links and `..` are followed as if the image's folder were `/`.

import * as fs from 'node:fs'

const linksMax = 40
const fileBytesMax = 4 << 20

/** The absolute path in the image that `name` leads to. It has no links, and need not exist. */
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

/** `resolved` has no links but perhaps its last name. */
export function statIn(root: string, resolved: string): fs.Stats | undefined {
  try {
    return fs.lstatSync(root + resolved)
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

/** Empty unless it is a regular file. */
export function textIn(root: string, name: string): string {
  const resolved = resolveIn(root, name)
  const stats = statIn(root, resolved)
  if (stats?.isFile() !== true) return ''
  if (stats.size > fileBytesMax) throw new Error(`${name} of the image is larger than ${fileBytesMax >> 20} MiB`)
  return fs.readFileSync(root + resolved, 'utf8')
}
