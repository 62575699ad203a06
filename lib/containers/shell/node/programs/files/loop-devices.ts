// Implements losetup, which exposes a file as a block device, and mkfs, which creates a filesystem on a file or a
// device.

import { type FileNode, type FileTree, type FileView, makeFilesystem, rootOwner } from '../../../../filesystem/index.js'
import type { ParsedOptions } from '../../system/getopt-parser.js'
import type { Process, Program } from '../../system/process.js'
import { canMount } from '../command-wrappers.js'
import {
  absolutePathOf,
  bufferedProgram,
  errorResult,
  type ProgramOutput,
  stdoutResult
} from '../wrap-output-only-programs.js'

const loopsMax = 64
const filesystemTypes = ['ext4', 'ext3', 'ext2', 'xfs', 'vfat', 'btrfs']

export const loopPrograms: Readonly<Record<string, Program>> = {
  losetup: bufferedProgram('a|all f|find show d|detach c|set-capacity', losetup),
  mkfs: bufferedProgram('t|type= F f q', (process, options) => mkfs(process, options.value('t') ?? 'ext2', options)),
  ...Object.fromEntries(
    filesystemTypes.map(type => [
      `mkfs.${type}`,
      bufferedProgram('F f q', (process, options) => mkfs(process, type, options))
    ])
  )
}

/** `mkfs [-t TYPE] DEVICE` */
function mkfs(process: Process, type: string, options: ParsedOptions): ProgramOutput {
  if (!filesystemTypes.includes(type))
    return errorResult(`mkfs: failed to execute mkfs.${type}: No such file or directory`)
  const device = options.expectOperands(1, 1)[0]
  const location = process.fs.locate(absolutePathOf(process, device))
  if (location?.node.kind !== 'file') return errorResult(`mkfs.${type}: ${device}: No such file or directory`)
  makeFilesystem(location.node, type, location.mount.tree.nowMs)
  return stdoutResult()
}

interface LoopDevice {
  readonly device: string
  readonly node: FileNode
  readonly path: string // The backing file.
}

/** `losetup [-a]`, `losetup -f [--show] [FILE]`, `losetup DEVICE FILE`, `losetup -d|-c DEVICE…` */
async function losetup(process: Process, options: ParsedOptions): Promise<ProgramOutput> {
  const [files, operands] = [process.fs, options.operands]
  const loops = listLoopDevices(files)
  if (operands.length === 0 && !options.has('f')) return stdoutResult(formatLoopTable(loops))
  if (!(await canMount(process))) return errorResult('losetup: cannot find an unused loop device: Permission denied')
  const free = Array.from({ length: loopsMax }, (_, i) => `/dev/loop${i}`).find(
    device => files.locate(device) === undefined
  )
  if (options.has('d') || options.has('c')) {
    const missing = operands.find(device => !loops.some(loop => loop.device === device))
    if (missing !== undefined)
      return errorResult(
        `losetup: ${missing}: ${options.has('d') ? 'detach failed' : 'set capacity failed'}: No such device or address`
      )
    if (options.has('d')) for (const device of operands) await files.rm(device)
    return stdoutResult() // `-c` has nothing to do, because a loop device always has the size of its file.
  }
  const [device = free, file] = options.has('f') ? [free, ...operands] : operands
  if (device === undefined) return errorResult('losetup: cannot find an unused loop device')
  if (file === undefined)
    return options.has('f')
      ? stdoutResult(`${device}\n`)
      : stdoutResult(formatLoopTable(loops.filter(loop => loop.device === device)))
  const [found, dev] = [files.locate(absolutePathOf(process, file)), files.locate('/dev')]
  if (found?.node.kind !== 'file' || dev?.node.kind !== 'directory')
    return errorResult(`losetup: ${file}: failed to set up loop device: No such file or directory`)
  const node = createLoopDevice(found.node, found.mount.tree, absolutePathOf(process, file))
  dev.mount.tree.enter(dev.node, device.slice('/dev/'.length), node)
  return stdoutResult(options.has('show') ? `${device}\n` : '')
}

function createLoopDevice(file: FileNode, tree: FileTree, path: string): FileNode {
  return {
    ...tree.newFile(rootOwner, 0o660),
    special: 'block device',
    behind: { file, tree, path },
    get deviceBytes(): number {
      return file.size
    }
  }
}

function listLoopDevices(files: FileView): readonly LoopDevice[] {
  const dev = files.locate('/dev')?.node
  if (dev?.kind !== 'directory') return []
  return [...dev.entries].flatMap(([name, node]) =>
    node.kind === 'file' && node.behind !== undefined ? [{ device: `/dev/${name}`, node, path: node.behind.path }] : []
  )
}

function formatLoopTable(loops: readonly LoopDevice[]): string {
  if (loops.length === 0) return ''
  const lines = loops.map(
    ({ device, path }) =>
      `${device.padEnd(10)} ${'0'.padStart(9)} ${'0'.padStart(6)} ${'0'.padStart(9)}  0 ${path} 0 512\n`
  )
  return `NAME       SIZELIMIT OFFSET AUTOCLEAR RO BACK-FILE DIO LOG-SEC\n${lines.join('')}`
}
