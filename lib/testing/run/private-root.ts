// Builds a root directory in which a program sees the host's files, and also mounts at paths that the host does not
// have.
//
// A mount needs a mount point, and we must not create one on the host. So each directory above a mount is replaced by
// one of our own, whose other entries lead to the host's. Only the given folder is written to, and the mounts exist
// only in the program's namespace.

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'

export interface Mount {
  readonly source: string
  readonly target: string
}

const hostRoot = '/.kabuki-host'

export const isWithin = (path: string, folder: string): boolean => join(path, '/').startsWith(join(folder, '/'))

/** Resolves the symbolic links in the part of the path that exists. */
export const realPathOf = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path))

/**
 * Returns where this process finds what the program sees at a real path. `runFolder` takes the place of /var/run there.
 */
export function pathOnHost(path: string, runFolder: string): string {
  const run = realPathOf('/var/run')
  return isWithin(path, join(run, 'secrets')) || path === run ? join(runFolder, relative(run, path)) : path
}

/** The list is empty if there is no such directory, or if it may not be read. */
export function entriesOf(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}

/**
 * Fills `root`, and returns the mounts that complete it, in order. Targets must be real paths. Most entries become
 * symbolic links, because each mount costs a process. Top-level directories and those that lead to `keptPaths` are
 * mounted, so that their real paths stay the same.
 */
export function buildPrivateRoot(
  root: string,
  volumes: readonly Mount[],
  keptPaths: readonly string[],
  runFolder: string
): Mount[] {
  const mounts: Mount[] = []
  const mountHostFolder = (source: string, target: string): void => {
    mkdirSync(join(root, target), { recursive: true })
    mounts.push({ source, target: join(root, target) })
  }
  const replaceFolder = (folder: string): void => {
    mkdirSync(join(root, folder), { recursive: true })
    const original = pathOnHost(folder, runFolder)
    for (const entry of entriesOf(original)) {
      const path = join(folder, entry.name)
      if (path === hostRoot || volumes.some(({ target }) => target === path)) continue
      if (volumes.some(({ target }) => isWithin(target, path))) replaceFolder(path)
      else if (entry.isSymbolicLink()) symlinkSync(readlinkSync(join(original, entry.name)), join(root, path))
      else if (entry.isDirectory() && (folder === '/' || keptPaths.some(kept => isWithin(kept, path))))
        mountHostFolder(path, path)
      else symlinkSync(join(hostRoot, path), join(root, path))
    }
  }
  replaceFolder('/')
  // The folder that contains `root` is mounted first. Otherwise a program that empties /tmp would find all the other
  // mounts in it.
  const containsRoot = ({ source }: Mount): number => Number(isWithin(realPathOf(root), source))
  mounts.sort((a, b) => containsRoot(b) - containsRoot(a))
  mountHostFolder('/', hostRoot)
  const ordered = volumes.toSorted((a, b) => a.target.length - b.target.length)
  for (const [at, { source, target }] of ordered.entries()) {
    const parent = ordered.slice(0, at).findLast(other => isWithin(target, other.target)) ?? {
      source: root,
      target: '/'
    }
    const point = join(parent.source, relative(parent.target, target))
    const isFile = statSync(source).isFile()
    mkdirSync(isFile ? dirname(point) : point, { recursive: true })
    if (isFile && !existsSync(point)) writeFileSync(point, '')
    mounts.push({ source, target: join(root, target) })
  }
  return mounts
}
