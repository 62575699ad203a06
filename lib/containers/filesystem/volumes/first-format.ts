// Reads format 1 of a volume, which is a single MessagePack file with all its content. The format is only read for
// migration.
//
// It has no checksum, so truncation and structural damage are detected but a changed content byte is not.

import { unpack } from 'msgpackr'
import { type Access, FileTree, type Inode, root, type Special } from '../file-tree.js'
import { isName } from '../host-nodes.js'
import { DamagedFile } from './index-file.js'

/**
 * One directory entry. A directory precedes its children. `content` is a file's data or a symlink's target. For a hard
 * link, `sameAs` is an earlier path of the same file.
 */
interface Saved extends Access {
  readonly path: string
  readonly kind: Inode['kind']
  readonly mtimeMs: number
  readonly content?: Uint8Array | string
  readonly sameAs?: string
  readonly special?: Special
  readonly deviceBytes?: number
}

export function readVolumeFile(bytes: Uint8Array): FileTree {
  const saved = savedIn(bytes)
  const tree = new FileTree(Number.POSITIVE_INFINITY, () => 0)
  const nodes = new Map<string, Inode>()
  for (const [index, one] of saved.entries()) {
    const { path, mode, uid, gid } = one
    const cut = path.lastIndexOf('/')
    const [parent, name] = [nodes.get(path.slice(0, cut)), path.slice(cut + 1)]
    const node = index === 0 ? tree.root : nodeOf(one, tree, nodes)
    const isPlaced = index === 0 ? path === '' : cut >= 0 && parent?.kind === 'directory' && isName(name) && !nodes.has(path)
    if (node === undefined || !isPlaced) throw new DamagedFile(`entry ${index + 1} is not a valid volume file`)
    if (parent?.kind === 'directory') tree.enter(parent, name, node)
    tree.setAccess(node, { mode, uid, gid })
    nodes.set(path, node)
  }
  for (const { path, mtimeMs } of saved) tree.setTime(nodes.get(path) as Inode, mtimeMs)
  return tree
}

function savedIn(bytes: Uint8Array): readonly Saved[] {
  let saved: unknown
  try {
    saved = unpack(bytes)
  } catch {
    throw new DamagedFile('it is truncated or unreadable')
  }
  const isSaved = (one: Saved | null): boolean =>
    typeof one?.path === 'string' && [one.mode, one.uid, one.gid, one.mtimeMs].every(Number.isFinite)
  if (!Array.isArray(saved) || saved.length === 0 || !saved.every(isSaved)) throw new DamagedFile('it does not list files')
  return saved
}

function nodeOf(
  { kind, content, sameAs, special, deviceBytes }: Saved,
  tree: FileTree,
  nodes: ReadonlyMap<string, Inode>
): Inode | undefined {
  if (sameAs !== undefined) return nodes.get(sameAs)?.kind === 'file' ? nodes.get(sameAs) : undefined
  if (kind === 'directory') return tree.newDirectory(root, 0)
  if (kind === 'link' && typeof content === 'string') return tree.newLink(root, content)
  if (kind !== 'file' || !(content instanceof Uint8Array)) return undefined
  return { ...tree.newFile(root, 0), bytes: content, size: content.length, special, deviceBytes }
}
