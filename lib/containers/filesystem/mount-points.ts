// Creates missing mount points, and generates the /proc files that list mounts.

import * as path from 'node:path/posix'
import { type DirectoryNode, type FileTree, type Inode, root } from './file-tree.js'
import { FileView } from './file-view.js'
import type { Mount, Spot } from './mounts.js'

const asRoot = { ...root, groups: [] }

/** Returns the root user's view of the files, with this mount as `/`. */
export const viewOf = (mount: Mount): FileView => new FileView(mount.spot, asRoot)

/**
 * Resolves a path, following symlinks. If it does not exist, this creates it with `make`, along with any missing parent
 * directories. Returns undefined if a parent is a file.
 */
export function providedAt(mount: Mount, at: string, make: (tree: FileTree) => Inode): Spot | undefined {
  const view = viewOf(mount)
  const known = view.spotOf(at)
  if (known !== undefined) return known
  let above = path.dirname(path.resolve('/', at))
  while (view.spotOf(above) === undefined) above = path.dirname(above)
  const spot = view.spotOf(above) as Spot
  if (spot.node.kind !== 'directory') return undefined
  const { tree } = spot.mount
  enterAt(tree, spot.node, path.relative(above, path.resolve('/', at)), make(tree))
  return view.spotOf(at)
}

export const newDirectory = (tree: FileTree): Inode => tree.newDirectory(root, 0o755)

/**
 * Attaches a mount at a path. If the stand-in has a file there and the mount is a directory, or the reverse, the mount
 * point is replaced.
 */
export function mountedAt(over: Mount, top: Mount, at: string): void {
  const isDirectory = over.node.kind === 'directory'
  const make = (tree: FileTree): Inode => (isDirectory ? newDirectory(tree) : tree.newFile(root, 0o644))
  const spot = providedAt(top, at, make)
  if (spot === undefined) return
  if ((spot.node.kind === 'directory') === isDirectory) return over.mountAt(spot)
  const above = viewOf(top).spotOf(path.dirname(at))
  if (above?.node.kind !== 'directory') return
  above.mount.tree.enter(above.node, path.basename(at), make(above.mount.tree))
  over.mountAt(viewOf(top).spotOf(at) as Spot)
}

export function enterAt(tree: FileTree, from: DirectoryNode, at: string, node: Inode): void {
  const parts = at.split('/').filter(part => part !== '' && part !== '.')
  const name = parts.pop()
  if (name === undefined) return
  let directory = from
  for (const part of parts) {
    const known = directory.entries.get(part)
    directory = known?.kind === 'directory' ? known : tree.enter(directory, part, tree.newDirectory(root, 0o755))
  }
  tree.enter(directory, name, node)
}

// Mount tables in /proc

const encoder = new TextEncoder()
/** Escapes field separators in octal, as in proc(5). */
const escaped = (text: string): string => text.replace(/[ \t\n\\]/g, one => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`)

const optionsOf = ({ isReadOnly }: Mount): string => `${isReadOnly ? 'ro' : 'rw'},relatime`

function tableOf(top: Mount): string {
  const lines = top.all().map(([at, mount]) => {
    const { source, type, options } = mount.filesystem
    return `${escaped(source)} ${escaped(at)} ${type} ${optionsOf(mount)}${options === undefined ? '' : `,${options}`} 0 0\n`
  })
  return lines.join('')
}

/** Formats `/proc/self/mountinfo`, which includes each mount's parent and the subtree of the filesystem that it exposes. */
function infoOf(top: Mount): string {
  const lines = top.all().map(([at, mount]) => {
    const { source, type, options } = mount.filesystem
    const groups = Object.entries(mount.groups).map(([name, id]) => (id === undefined ? '' : ` ${name}:${id}`))
    const ids = `${mount.id} ${mount.below?.id ?? 1} 0:${mount.tree.root.id}`
    return `${ids} ${escaped(mount.path || '/')} ${escaped(at)} ${optionsOf(mount)}${groups.join('')} - ${type} ${escaped(source)} ${options ?? 'rw'}\n`
  })
  return lines.join('')
}

const namespaces = new WeakMap<Inode, Mount>()

/** Returns the root mount of the namespace that a `/proc/PID/ns/mnt` file refers to. */
export const namespaceOf = (node: Inode | undefined): Mount | undefined => (node === undefined ? undefined : namespaces.get(node))

/** Adds the /proc files that describe all mounts below `top`. */
export function tellMounts(tree: FileTree, proc: string, top: Mount): void {
  const told = (name: string, text: (top: Mount) => string): void => {
    const file = Object.assign(tree.newFile(root, 0o444), { source: () => encoder.encode(text(top)) })
    enterAt(tree, tree.root, `${proc}/${name}`, file)
  }
  told('mounts', tableOf)
  for (const process of ['1', 'self']) {
    told(`${process}/mounts`, tableOf)
    told(`${process}/mountinfo`, infoOf)
    const namespace = tree.newFile(root, 0o444)
    namespaces.set(namespace, top)
    enterAt(tree, tree.root, `${proc}/${process}/ns/mnt`, namespace)
  }
}
