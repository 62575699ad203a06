// Creates missing mount points, and generates the /proc files that list mounts.

import * as path from 'node:path/posix'
import { type DirectoryNode, type FileTree, type Inode, rootOwner } from './in-memory-filesystem.js'
import type { Mount, MountLocation } from './mounts.js'
import { FileView } from './process-filesystem-view.js'

const asRoot = { ...rootOwner, groups: [] }

/** Returns the root user's view of the files, with this mount as `/`. */
export const rootViewOf = (mount: Mount): FileView => new FileView(mount.rootLocation, asRoot)

/**
 * Resolves a path, following symlinks. If it does not exist, this creates it with `create`, along with any missing
 * parent directories. Returns undefined if a parent is a file.
 */
export function ensurePath(
  mount: Mount,
  targetPath: string,
  create: (tree: FileTree) => Inode
): MountLocation | undefined {
  const view = rootViewOf(mount)
  const existing = view.locate(targetPath)
  if (existing !== undefined) return existing
  let parent = path.dirname(path.resolve('/', targetPath))
  while (view.locate(parent) === undefined) parent = path.dirname(parent)
  const location = view.locate(parent) as MountLocation
  if (location.node.kind !== 'directory') return undefined
  const { tree } = location.mount
  addEntryAtPath(tree, location.node, path.relative(parent, path.resolve('/', targetPath)), create(tree))
  return view.locate(targetPath)
}

export const newDirectory = (tree: FileTree): Inode => tree.newDirectory(rootOwner, 0o755)

/**
 * Attaches a mount at a path. If the stand-in has a file there and the mount is a directory, or the reverse, the mount
 * point is replaced.
 */
export function mountAtPath(newMount: Mount, top: Mount, targetPath: string): void {
  const isDirectory = newMount.node.kind === 'directory'
  const create = (tree: FileTree): Inode => (isDirectory ? newDirectory(tree) : tree.newFile(rootOwner, 0o644))
  const location = ensurePath(top, targetPath, create)
  if (location === undefined) return
  if ((location.node.kind === 'directory') === isDirectory) return newMount.mountAt(location)
  const parent = rootViewOf(top).locate(path.dirname(targetPath))
  if (parent?.node.kind !== 'directory') return
  parent.mount.tree.enter(parent.node, path.basename(targetPath), create(parent.mount.tree))
  newMount.mountAt(rootViewOf(top).locate(targetPath) as MountLocation)
}

export function addEntryAtPath(tree: FileTree, from: DirectoryNode, targetPath: string, node: Inode): void {
  const parts = targetPath.split('/').filter(part => part !== '' && part !== '.')
  const name = parts.pop()
  if (name === undefined) return
  let directory = from
  for (const part of parts) {
    const existing = directory.entries.get(part)
    directory =
      existing?.kind === 'directory' ? existing : tree.enter(directory, part, tree.newDirectory(rootOwner, 0o755))
  }
  tree.enter(directory, name, node)
}

// Mount tables in /proc

const encoder = new TextEncoder()
/** Escapes field separators in octal, as in proc(5). */
const escapeField = (text: string): string =>
  text.replace(/[ \t\n\\]/g, character => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`)

const optionsOf = ({ isReadOnly }: Mount): string => `${isReadOnly ? 'ro' : 'rw'},relatime`

function formatMounts(top: Mount): string {
  const lines = top.all().map(([targetPath, mount]) => {
    const { source, type, options } = mount.filesystem
    return `${escapeField(source)} ${escapeField(targetPath)} ${type} ${optionsOf(mount)}${options === undefined ? '' : `,${options}`} 0 0\n`
  })
  return lines.join('')
}

/**
 * Formats `/proc/self/mountinfo`, which includes each mount's parent and the subtree of the filesystem that it exposes.
 */
function formatMountInfo(top: Mount): string {
  const lines = top.all().map(([targetPath, mount]) => {
    const { source, type, options } = mount.filesystem
    const groups = Object.entries(mount.peerGroupIds).map(([name, id]) => (id === undefined ? '' : ` ${name}:${id}`))
    const ids = `${mount.id} ${mount.parent?.id ?? 1} 0:${mount.tree.root.id}`
    return `${ids} ${escapeField(mount.path || '/')} ${escapeField(targetPath)} ${optionsOf(mount)}${groups.join('')} - ${type} ${escapeField(source)} ${options ?? 'rw'}\n`
  })
  return lines.join('')
}

const namespaces = new WeakMap<Inode, Mount>()

/** Returns the root mount of the namespace that a `/proc/PID/ns/mnt` file refers to. */
export const mountNamespaceOf = (node: Inode | undefined): Mount | undefined =>
  node === undefined ? undefined : namespaces.get(node)

/** Adds the /proc files that describe all mounts below `top`. */
export function addProcMountFiles(tree: FileTree, proc: string, top: Mount): void {
  const addFile = (name: string, text: (top: Mount) => string): void => {
    const file = Object.assign(tree.newFile(rootOwner, 0o444), { source: () => encoder.encode(text(top)) })
    addEntryAtPath(tree, tree.root, `${proc}/${name}`, file)
  }
  addFile('mounts', formatMounts)
  for (const process of ['1', 'self']) {
    addFile(`${process}/mounts`, formatMounts)
    addFile(`${process}/mountinfo`, formatMountInfo)
    const namespace = tree.newFile(rootOwner, 0o444)
    namespaces.set(namespace, top)
    addEntryAtPath(tree, tree.root, `${proc}/${process}/ns/mnt`, namespace)
  }
}
