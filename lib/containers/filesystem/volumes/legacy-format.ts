// Reads format 1 of a volume, which is a single MessagePack file with all its content. The format is only read for
// migration.
//
// It has no checksum, so truncation and structural damage are detected but a changed content byte is not.

import { unpack } from 'msgpackr/unpack'
import { isValidEntryName } from '../host-inodes.js'
import { type FileAccess, FileTree, type Inode, rootOwner, type SpecialFileType } from '../in-memory-filesystem.js'
import { DamagedFileError } from './file-ownership-index.js'

/**
 * One directory entry. A directory precedes its children. `content` is a file's data or a symlink's target. For a hard
 * link, `sameAs` is an earlier path of the same file.
 */
interface SavedEntry extends FileAccess {
  readonly path: string
  readonly kind: Inode['kind']
  readonly mtimeMs: number
  readonly content?: Uint8Array | string
  readonly sameAs?: string
  readonly special?: SpecialFileType
  readonly deviceBytes?: number
}

export function readLegacyVolumeFile(bytes: Uint8Array): FileTree {
  const saved = decodeEntries(bytes)
  const tree = new FileTree(Number.POSITIVE_INFINITY, () => 0)
  const nodes = new Map<string, Inode>()
  for (const [index, entry] of saved.entries()) {
    const { path, mode, uid, gid } = entry
    const lastSlash = path.lastIndexOf('/')
    const [parent, name] = [nodes.get(path.slice(0, lastSlash)), path.slice(lastSlash + 1)]
    const node = index === 0 ? tree.root : nodeOf(entry, tree, nodes)
    const hasValidPath =
      index === 0
        ? path === ''
        : lastSlash >= 0 && parent?.kind === 'directory' && isValidEntryName(name) && !nodes.has(path)
    if (node === undefined || !hasValidPath) throw new DamagedFileError(`entry ${index + 1} is not a valid volume file`)
    if (parent?.kind === 'directory') tree.enter(parent, name, node)
    tree.setAccess(node, { mode, uid, gid })
    nodes.set(path, node)
  }
  for (const { path, mtimeMs } of saved) tree.setTime(nodes.get(path) as Inode, mtimeMs)
  return tree
}

function decodeEntries(bytes: Uint8Array): readonly SavedEntry[] {
  let saved: unknown
  try {
    saved = unpack(bytes)
  } catch {
    throw new DamagedFileError('it is truncated or unreadable')
  }
  const isValidEntry = (entry: SavedEntry | null): boolean =>
    typeof entry?.path === 'string' && [entry.mode, entry.uid, entry.gid, entry.mtimeMs].every(Number.isFinite)
  if (!Array.isArray(saved) || saved.length === 0 || !saved.every(isValidEntry))
    throw new DamagedFileError('it does not list files')
  return saved
}

function nodeOf(
  { kind, content, sameAs, special, deviceBytes }: SavedEntry,
  tree: FileTree,
  nodes: ReadonlyMap<string, Inode>
): Inode | undefined {
  if (sameAs !== undefined) return nodes.get(sameAs)?.kind === 'file' ? nodes.get(sameAs) : undefined
  if (kind === 'directory') return tree.newDirectory(rootOwner, 0)
  if (kind === 'link' && typeof content === 'string') return tree.newLink(rootOwner, content)
  if (kind !== 'file' || !(content instanceof Uint8Array)) return undefined
  return { ...tree.newFile(rootOwner, 0), bytes: content, size: content.length, special, deviceBytes }
}
