// Implements losetup, which exposes a file as a block device, and mkfs, which creates a filesystem on a file or a device.

import { type FileNode, type FileTree, type FileView, format, root } from '../../../../filesystem/index.js'
import type { Options } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { mayMount } from '../launchers.js'
import { done, failed, pathOf, type Report, reporting } from '../reports.js'

const loopsMax = 64
const types = ['ext4', 'ext3', 'ext2', 'xfs', 'vfat', 'btrfs']

export const loopPrograms: Readonly<Record<string, Program>> = {
  losetup: reporting('a|all f|find show d|detach c|set-capacity', losetup),
  mkfs: reporting('t|type= F f q', (process, options) => mkfs(process, options.value('t') ?? 'ext2', options)),
  ...Object.fromEntries(types.map(type => [`mkfs.${type}`, reporting('F f q', (process, options) => mkfs(process, type, options))]))
}

/** `mkfs [-t TYPE] DEVICE` */
function mkfs(process: Process, type: string, options: Options): Report {
  if (!types.includes(type)) return failed(`mkfs: failed to execute mkfs.${type}: No such file or directory`)
  const device = options.expect(1, 1)[0]
  const spot = process.fs.spotOf(pathOf(process, device))
  if (spot?.node.kind !== 'file') return failed(`mkfs.${type}: ${device}: No such file or directory`)
  format(spot.node, type, spot.mount.tree.nowMs)
  return done()
}

interface Loop {
  readonly device: string
  readonly node: FileNode
  readonly path: string // The backing file.
}

/** `losetup [-a]`, `losetup -f [--show] [FILE]`, `losetup DEVICE FILE`, `losetup -d|-c DEVICE…` */
async function losetup(process: Process, options: Options): Promise<Report> {
  const [files, rest] = [process.fs, options.operands]
  const loops = loopsIn(files)
  if (rest.length === 0 && !options.has('f')) return done(tableOf(loops))
  if (!(await mayMount(process))) return failed('losetup: cannot find an unused loop device: Permission denied')
  const free = Array.from({ length: loopsMax }, (_, i) => `/dev/loop${i}`).find(device => files.spotOf(device) === undefined)
  if (options.has('d') || options.has('c')) {
    const missing = rest.find(device => !loops.some(loop => loop.device === device))
    if (missing !== undefined)
      return failed(`losetup: ${missing}: ${options.has('d') ? 'detach failed' : 'set capacity failed'}: No such device or address`)
    if (options.has('d')) for (const device of rest) await files.rm(device)
    return done() // `-c` has nothing to do, because a loop device always has the size of its file.
  }
  const [device = free, file] = options.has('f') ? [free, ...rest] : rest
  if (device === undefined) return failed('losetup: cannot find an unused loop device')
  if (file === undefined) return options.has('f') ? done(`${device}\n`) : done(tableOf(loops.filter(loop => loop.device === device)))
  const [found, dev] = [files.spotOf(pathOf(process, file)), files.spotOf('/dev')]
  if (found?.node.kind !== 'file' || dev?.node.kind !== 'directory')
    return failed(`losetup: ${file}: failed to set up loop device: No such file or directory`)
  const node = loopOver(found.node, found.mount.tree, pathOf(process, file))
  dev.mount.tree.enter(dev.node, device.slice('/dev/'.length), node)
  return done(options.has('show') ? `${device}\n` : '')
}

function loopOver(file: FileNode, tree: FileTree, path: string): FileNode {
  return {
    ...tree.newFile(root, 0o660),
    special: 'block device',
    behind: { file, tree, path },
    get deviceBytes(): number {
      return file.size
    }
  }
}

function loopsIn(files: FileView): readonly Loop[] {
  const dev = files.spotOf('/dev')?.node
  if (dev?.kind !== 'directory') return []
  return [...dev.entries].flatMap(([name, node]) =>
    node.kind === 'file' && node.behind !== undefined ? [{ device: `/dev/${name}`, node, path: node.behind.path }] : []
  )
}

function tableOf(loops: readonly Loop[]): string {
  if (loops.length === 0) return ''
  const lines = loops.map(
    ({ device, path }) => `${device.padEnd(10)} ${'0'.padStart(9)} ${'0'.padStart(6)} ${'0'.padStart(9)}  0 ${path} 0 512\n`
  )
  return `NAME       SIZELIMIT OFFSET AUTOCLEAR RO BACK-FILE DIO LOG-SEC\n${lines.join('')}`
}
