// Builds the filesystem of a container, which is a private root with volumes mounted into it. Each filesystem has a
// size limit.

import type { ShellRun } from '../shell/index.js'
import { addDevices } from './device-files.js'
import { type DirectoryNode, FileTree, type Inode, rootOwner as rootUser } from './in-memory-filesystem.js'
import { addEntryAtPath, addProcMountFiles, mountAtPath, rootViewOf } from './mount-points.js'
import { Mount } from './mounts.js'
import { FileView } from './process-filesystem-view.js'
import { createVolumeMount } from './sub-paths.js'
import type { ShellVolumes } from './volumes/volumes.js'

const rootBytesMax = 32 << 20
const terminationLogBytesMax = 1 << 20

export interface ContainerFiles {
  /** The files as the container's user sees them. */
  readonly fs: FileView
  /** The same files with root's permissions, for access from outside the container. */
  readonly asRoot: FileView
  /** The files that are not in any volume. */
  readonly rootTree: FileTree
  /** Releases the container's mounts after it exits. The mounts of other containers are not affected. */
  release(): void
}

type RootOptions = Pick<
  ShellRun,
  | 'files'
  | 'mounts'
  | 'readOnlyRoot'
  | 'readOnlyPaths'
  | 'lastWordsPath'
  | 'uid'
  | 'gid'
  | 'groups'
  | 'cwd'
  | 'argv'
  | 'env'
  | 'standsFor'
>

export function createContainerRoot(
  run: RootOptions,
  volumes: ShellVolumes,
  commands: Iterable<string>,
  nowMs: () => number
): ContainerFiles {
  const {
    mounts = [],
    readOnlyRoot = false,
    readOnlyPaths = [],
    lastWordsPath,
    uid = 0,
    gid = 0,
    groups = [],
    cwd
  } = run
  const base = new FileTree(rootBytesMax, nowMs)
  fillRoot(base, { ...processFiles(run), ...run.files }, commands)
  addEntryAtPath(base, base.root, cwd, directoryAt(base, cwd))
  const top = Mount.of({ tree: base, type: 'overlay', source: 'overlay' })
  for (const [path, type] of Object.entries({ '/dev': 'tmpfs', '/proc': 'proc' }))
    mountAtPath(Mount.of({ tree: base, type, source: type }, { path: path }), top, path)
  addProcMountFiles(base, '/proc', top)
  for (const path of readOnlyPaths)
    mountAtPath(Mount.of({ tree: base, type: 'proc', source: 'proc' }, { path: path, isReadOnly: true }), top, path)
  for (const mount of mounts) {
    const volumeMount = createVolumeMount(mount, volumes)
    if (volumeMount !== undefined) mountAtPath(volumeMount, top, mount.path)
  }
  if (lastWordsPath !== undefined) {
    const terminationLog = new FileTree(terminationLogBytesMax, nowMs)
    terminationLog.enter(terminationLog.root, 'words', terminationLog.newFile(rootUser, 0o666))
    mountAtPath(
      Mount.of({ tree: terminationLog, type: 'ext4', source: '/dev/kabuki' }, { path: '/words' }),
      top,
      lastWordsPath
    )
  }
  // The root becomes read-only last, because mount points must be created even in a read-only root.
  top.isReadOnly = readOnlyRoot
  base.given()
  const fs = new FileView(top.rootLocation, { uid, gid, groups })
  return { fs, asRoot: rootViewOf(top), rootTree: base, release: () => top.stopPropagation() }
}

const passwd = 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/home:/bin/false\n'
const group = 'root:x:0:\nnobody:x:65534:\n'
const encoder = new TextEncoder()

/** Directories that images of all distributions have. */
const standardDirectories = [
  ...[
    '/usr/bin',
    '/bin',
    '/proc',
    '/dev',
    '/sys',
    '/sbin',
    '/lib',
    '/usr/sbin',
    '/usr/lib',
    '/usr/share',
    '/usr/local/bin'
  ],
  ...['/opt', '/srv', '/mnt', '/media', '/var/lib', '/var/cache', '/var/spool']
]

/** The /proc files of PID 1. As in proc(5), each item ends with a NUL byte. */
const processFiles = ({ argv, env, standsFor = argv }: RootOptions): Readonly<Record<string, string>> => ({
  '/proc/1/cmdline': standsFor.map(arg => `${arg}\0`).join(''),
  '/proc/1/environ': Object.entries(env)
    .map(([name, value]) => `${name}=${value}\0`)
    .join('')
})

function fillRoot(tree: FileTree, files: NonNullable<ShellRun['files']>, commands: Iterable<string>): void {
  for (const [path, mode] of [
    ['/tmp', 0o1777],
    ['/var/tmp', 0o1777],
    ['/root', 0o700],
    ['/home', 0o755],
    ['/var/log', 0o755],
    ['/var/run', 0o755],
    ['/run', 0o755]
  ] as const)
    addEntryAtPath(tree, tree.root, path, tree.newDirectory(rootUser, mode))
  for (const path of standardDirectories) addEntryAtPath(tree, tree.root, path, tree.newDirectory(rootUser, 0o755))
  for (const [path, content] of Object.entries({ '/etc/passwd': passwd, '/etc/group': group, ...files })) {
    const bytes = typeof content === 'string' ? encoder.encode(content) : content
    // A file that starts with `#!` is executable.
    const file = tree.newFile(rootUser, bytes[0] === 35 && bytes[1] === 33 ? 0o755 : 0o644)
    tree.write(file, bytes, path)
    addEntryAtPath(tree, tree.root, path, file)
  }
  addDevices(tree, '/dev')
  // Each built-in command is represented by an empty file with its name.
  const bin = tree.root.entries.get('bin') as DirectoryNode
  for (const name of commands) tree.enter(bin, name, tree.newFile(rootUser, 0o755))
}

/** Returns the inode at a path, or a new directory if there is none. */
function directoryAt(tree: FileTree, path: string): Inode {
  let node: Inode | undefined = tree.root
  for (const part of path.split('/'))
    if (part !== '') node = node?.kind === 'directory' ? node.entries.get(part) : undefined
  return node ?? tree.newDirectory(rootUser, 0o755)
}
