// Builds the filesystem of a container, which is a private root with volumes mounted into it. Each filesystem has a size limit.

import type { ShellRun } from '../shell/index.js'
import { addDevices } from './device-files.js'
import { type DirectoryNode, FileTree, type Inode, root as rootUser } from './file-tree.js'
import { FileView } from './file-view.js'
import { enterAt, mountedAt, tellMounts, viewOf } from './mount-points.js'
import { Mount } from './mounts.js'
import { mountOf } from './sub-paths.js'
import type { ShellVolumes } from './volumes/volumes.js'

const rootBytesMax = 32 << 20
const lastWordsFileBytesMax = 1 << 20

export interface RunFiles {
  /** The files as the container's user sees them. */
  readonly fs: FileView
  /** The same files with root's permissions, for access from outside the container. */
  readonly asRoot: FileView
  /** The files that are not in any volume. */
  readonly own: FileTree
  /** Releases the container's mounts after it exits. The mounts of other containers are not affected. */
  release(): void
}

type RootParts = Pick<
  ShellRun,
  'files' | 'mounts' | 'readOnlyRoot' | 'readOnlyPaths' | 'lastWordsPath' | 'uid' | 'gid' | 'groups' | 'cwd' | 'argv' | 'env' | 'standsFor'
>

export function newRoot(run: RootParts, volumes: ShellVolumes, commands: Iterable<string>, nowMs: () => number): RunFiles {
  const { mounts = [], readOnlyRoot = false, readOnlyPaths = [], lastWordsPath, uid = 0, gid = 0, groups = [], cwd } = run
  const base = new FileTree(rootBytesMax, nowMs)
  fillRoot(base, { ...processFiles(run), ...run.files }, commands)
  enterAt(base, base.root, cwd, directoryAt(base, cwd))
  const top = Mount.of({ tree: base, type: 'overlay', source: 'overlay' })
  for (const [at, type] of Object.entries({ '/dev': 'tmpfs', '/proc': 'proc' }))
    mountedAt(Mount.of({ tree: base, type, source: type }, { path: at }), top, at)
  tellMounts(base, '/proc', top)
  for (const at of readOnlyPaths) mountedAt(Mount.of({ tree: base, type: 'proc', source: 'proc' }, { path: at, isReadOnly: true }), top, at)
  for (const mount of mounts) {
    const over = mountOf(mount, volumes)
    if (over !== undefined) mountedAt(over, top, mount.path)
  }
  if (lastWordsPath !== undefined) {
    const words = new FileTree(lastWordsFileBytesMax, nowMs)
    words.enter(words.root, 'words', words.newFile(rootUser, 0o666))
    mountedAt(Mount.of({ tree: words, type: 'ext4', source: '/dev/kabuki' }, { path: '/words' }), top, lastWordsPath)
  }
  // The root becomes read-only last, because mount points must be created even in a read-only root.
  top.isReadOnly = readOnlyRoot
  base.given()
  const fs = new FileView(top.spot, { uid, gid, groups })
  return { fs, asRoot: viewOf(top), own: base, release: () => top.forget() }
}

const passwd = 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/home:/bin/false\n'
const group = 'root:x:0:\nnobody:x:65534:\n'
const encoder = new TextEncoder()

/** Directories that images of all distributions have. */
const everywhere = [
  ...['/usr/bin', '/bin', '/proc', '/dev', '/sys', '/sbin', '/lib', '/usr/sbin', '/usr/lib', '/usr/share', '/usr/local/bin'],
  ...['/opt', '/srv', '/mnt', '/media', '/var/lib', '/var/cache', '/var/spool']
]

/** The /proc files of PID 1. As in proc(5), each item ends with a NUL byte. */
const processFiles = ({ argv, env, standsFor = argv }: RootParts): Readonly<Record<string, string>> => ({
  '/proc/1/cmdline': standsFor.map(word => `${word}\0`).join(''),
  '/proc/1/environ': Object.entries(env)
    .map(([name, value]) => `${name}=${value}\0`)
    .join('')
})

function fillRoot(tree: FileTree, files: NonNullable<ShellRun['files']>, commands: Iterable<string>): void {
  for (const [at, mode] of [
    ['/tmp', 0o1777],
    ['/var/tmp', 0o1777],
    ['/root', 0o700],
    ['/home', 0o755],
    ['/var/log', 0o755],
    ['/var/run', 0o755],
    ['/run', 0o755]
  ] as const)
    enterAt(tree, tree.root, at, tree.newDirectory(rootUser, mode))
  for (const at of everywhere) enterAt(tree, tree.root, at, tree.newDirectory(rootUser, 0o755))
  for (const [at, content] of Object.entries({ '/etc/passwd': passwd, '/etc/group': group, ...files })) {
    const bytes = typeof content === 'string' ? encoder.encode(content) : content
    // A file that starts with `#!` is executable.
    const file = tree.newFile(rootUser, bytes[0] === 35 && bytes[1] === 33 ? 0o755 : 0o644)
    tree.write(file, bytes, at)
    enterAt(tree, tree.root, at, file)
  }
  addDevices(tree, '/dev')
  // Each built-in command is represented by an empty file with its name.
  const bin = tree.root.entries.get('bin') as DirectoryNode
  for (const name of commands) tree.enter(bin, name, tree.newFile(rootUser, 0o755))
}

/** Returns the inode at a path, or a new directory if there is none. */
function directoryAt(tree: FileTree, at: string): Inode {
  let node: Inode | undefined = tree.root
  for (const part of at.split('/')) if (part !== '') node = node?.kind === 'directory' ? node.entries.get(part) : undefined
  return node ?? tree.newDirectory(rootUser, 0o755)
}
