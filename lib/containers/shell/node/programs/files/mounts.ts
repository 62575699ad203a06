// Implements mount, umount, findmnt, mountpoint and df for the simulated shell. Changing mounts requires root and the
// SYS_ADMIN capability.
//
// `mount` supports tmpfs, ramfs, bind mounts, and filesystems that mkfs has created on a device or a file. Any other
// filesystem is rejected.

import table from 'text-table'
import {
  FileError,
  FileTree,
  filesystemOnDevice,
  Mount,
  type MountLocation,
  volumeBytesMax
} from '../../../../filesystem/index.js'
import { unsupported } from '../../system/errors.js'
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

export const mountPrograms: Readonly<Record<string, Program>> = {
  mount: bufferedProgram('t|types= o|options= r|read-only B|bind rbind', mount),
  umount: bufferedProgram('l|lazy f|force', umount),
  findmnt: bufferedProgram('n|noheadings l|list t|types= o|output= T|target= M|mountpoint= S|source=', findmnt),
  mountpoint: bufferedProgram('q|quiet', mountpoint),
  df: bufferedProgram('h|human-readable k m P|portability', df)
}

// Listing mounts

interface MountInfo {
  readonly id: string
  readonly within: string
  readonly source: string
  readonly at: string
  readonly type: string
  readonly options: string
}

const unescapeOctal = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)))

/** Parses /proc/self/mountinfo. */
async function readMountInfo(process: Process): Promise<readonly MountInfo[]> {
  const lines = (await process.fs.readFile('/proc/self/mountinfo').catch(() => ''))
    .split('\n')
    .filter(line => line !== '')
  return lines.map(line => {
    const [mountFields = '', filesystemFields = ''] = line.split(' - ')
    const [id = '', parentId = '', , , at = '', options = ''] = mountFields.split(' ')
    const [type = '', source = '', superOptions = 'rw'] = filesystemFields.split(' ')
    return {
      id,
      within: parentId,
      source: unescapeOctal(source),
      at: unescapeOctal(at),
      type,
      options: superOptions === 'rw' ? options : `${options},${superOptions}`
    }
  })
}

const findmntColumns = { TARGET: 'at', SOURCE: 'source', FSTYPE: 'type', OPTIONS: 'options' } as const

/** `findmnt [-n] [-l] [-t TYPES] [-o COLUMNS] [-T PATH] [TARGET|SOURCE]` */
async function findmnt(process: Process, args: ParsedOptions): Promise<ProgramOutput> {
  const operands = args.operands
  const all = await readMountInfo(process)
  const requested = operands[0] ?? args.value('M') ?? args.value('S')
  const types = args.value('t')?.split(',')
  const containingMount = args.has('T')
    ? findContainingMount(all, absolutePathOf(process, args.value('T') ?? ''))
    : undefined
  const selected = all.filter(row => {
    if (containingMount !== undefined) return row === containingMount
    return (requested === undefined || [row.at, row.source].includes(requested)) && types?.includes(row.type) !== false
  })
  const columns = (args.value('o')?.toUpperCase().split(',') ??
    Object.keys(findmntColumns)) as (keyof typeof findmntColumns)[]
  const unrecognized = columns.find(column => !Object.hasOwn(findmntColumns, column))
  if (unrecognized !== undefined) return errorResult(`findmnt: unknown column: ${unrecognized}`)
  const cells = selected.map(row => columns.map(column => row[findmntColumns[column]]))
  const text = `${table(args.has('n') ? cells : [columns, ...cells], { hsep: ' ' })}\n`
  return selected.length === 0 ? { stdout: '', stderr: '', exitCode: 1 } : stdoutResult(text)
}

/** Returns the mount that contains a path. If several are stacked on one mount point, the last one wins. */
function findContainingMount(all: readonly MountInfo[], path: string): MountInfo | undefined {
  const candidates = all.filter(({ at }) => at === '/' || `${path}/`.startsWith(`${at}/`))
  return candidates.reduce(
    (best: MountInfo | undefined, candidate) =>
      best === undefined || candidate.at.length >= best.at.length ? candidate : best,
    undefined
  )
}

/** `mountpoint [-q] PATH` */
function mountpoint(process: Process, args: ParsedOptions): ProgramOutput {
  const operands = args.operands
  const path = operands[0] ?? ''
  const location = process.fs.locate(absolutePathOf(process, path))
  const isQuiet = args.has('q')
  if (location === undefined)
    return isQuiet ? { ...stdoutResult(), exitCode: 1 } : errorResult(`mountpoint: ${path}: No such file or directory`)
  const isMountPoint = location.relativePath === ''
  return {
    stdout: isQuiet ? '' : `${path} is ${isMountPoint ? '' : 'not '}a mountpoint\n`,
    stderr: '',
    exitCode: isMountPoint ? 0 : 1
  }
}

const pseudoFilesystems = new Set(['proc', 'cgroup2', 'devtmpfs'])

/** The reported size of a filesystem is the limit that the simulated shell enforces for it. */
async function df(process: Process, args: ParsedOptions): Promise<ProgramOutput> {
  const all = (await readMountInfo(process)).filter(({ type }) => !pseudoFilesystems.has(type))
  const operands = args.operands
  const missing = operands.find(path => process.fs.locate(absolutePathOf(process, path)) === undefined)
  if (missing !== undefined) return errorResult(`df: ${missing}: can't find mount point`)
  const requested = operands.map(path => findContainingMount(all, absolutePathOf(process, path)))
  const size = (bytes: number): string =>
    args.has('h') ? `${(bytes / 2 ** 20).toFixed(1)}M` : String(Math.ceil(bytes / (args.has('m') ? 2 ** 20 : 1024)))
  const lines = all
    .filter(row => requested.length === 0 || requested.includes(row))
    .map(row => {
      const { bytesMax: total = volumeBytesMax, bytes: used = 0 } = process.fs.locate(row.at)?.mount.tree ?? {}
      const share = `${Math.ceil((100 * used) / total)}%`
      return `${row.source.padEnd(20)} ${[total, used, total - used].map(bytes => size(bytes).padStart(9)).join(' ')} ${share.padStart(4)} ${row.at}\n`
    })
  const unit = args.has('h') ? '     Size' : args.has('m') ? '1M-blocks' : '1K-blocks'
  return stdoutResult(`${'Filesystem'.padEnd(20)} ${unit}      Used Available Use% Mounted on\n${lines.join('')}`)
}

// Mounting and unmounting

/**
 * Supports `mount [-t TYPE] [-o OPTIONS] [--bind|--rbind] SOURCE TARGET` and `mount -o remount,ro|rw TARGET`. Without
 * operands, it lists the mounts.
 */
async function mount(process: Process, args: ParsedOptions): Promise<ProgramOutput> {
  const operands = args.operands
  const types = args.value('t')?.split(',')
  if (operands.length === 0) {
    const selected = (await readMountInfo(process)).filter(({ type }) => types?.includes(type) !== false)
    return stdoutResult(
      selected.map(({ source, at, type, options }) => `${source} on ${at} type ${type} (${options})\n`).join('')
    )
  }
  if (!(await canMount(process))) return errorResult('mount: permission denied (are you root?)')
  const options = [
    ...args.values('o').flatMap(list => list.split(',')),
    ...(args.has('rbind') ? ['rbind'] : []),
    ...(args.has('r') ? ['ro'] : []),
    ...(args.has('B') ? ['bind'] : [])
  ]
  const unrecognized = options.find(
    option => !/^(ro|rw|remount|r?bind|loop|defaults|(no|rel)atime|nosuid|nodev|(size|mode)=.*)$/.test(option)
  )
  if (unrecognized !== undefined) throw unsupported(`the mount option ${unrecognized}`)
  const isReadOnly = options.includes('ro')
  const [source = '', target = source] = operands
  const location = process.fs.locate(absolutePathOf(process, target))
  const failWith = (reason: string): ProgramOutput =>
    errorResult(`mount: mounting ${source} on ${target} failed: ${reason}`, 32)
  if (location === undefined) return failWith('No such file or directory')
  if (options.includes('remount')) {
    if (location.relativePath !== '') return failWith('Invalid argument')
    location.mount.isReadOnly = isReadOnly
    return stdoutResult()
  }
  const request = { source, type: types?.[0], options, isReadOnly }
  const newMount = createMount(request, process.fs.locate(absolutePathOf(process, source)), location)
  if (typeof newMount === 'string') return failWith(newMount)
  try {
    newMount.mountAt(location)
  } catch (error) {
    return failWith(error instanceof FileError && error.code === 'ENOTDIR' ? 'Not a directory' : 'Invalid argument')
  }
  return stdoutResult()
}

interface MountRequest {
  readonly source: string
  readonly type: string | undefined
  readonly options: readonly string[]
  readonly isReadOnly: boolean
}

/** Returns the mount to attach, or an error message. */
function createMount(
  { source, type, options, isReadOnly }: MountRequest,
  from: MountLocation | undefined,
  at: MountLocation
): Mount | string {
  const isRecursive = options.includes('rbind')
  if (isRecursive || options.includes('bind'))
    return from === undefined
      ? 'No such file or directory'
      : Mount.copy(from, { isReadOnly, propagation: 'shared' }, isRecursive)
  const optionValue = (name: string): string | undefined =>
    options.find(candidate => candidate.startsWith(`${name}=`))?.slice(name.length + 1)
  if (type === 'tmpfs' || type === 'ramfs') {
    const size = optionValue('size')
    const bytesMax = size === undefined ? volumeBytesMax : bytesOf(size)
    if (bytesMax === undefined) return 'Invalid argument'
    const tree = new FileTree(
      Math.min(bytesMax, volumeBytesMax),
      at.mount.tree.nowMs,
      Number.parseInt(optionValue('mode') ?? '1777', 8)
    )
    return Mount.of(
      { tree, type, source, ...(size !== undefined && { options: `size=${Math.floor(bytesMax / 1024)}k` }) },
      { isReadOnly }
    )
  }
  if (from === undefined) return 'No such file or directory'
  const format = filesystemOnDevice(from.node)
  if (format === undefined || (type !== undefined && type !== 'auto' && type !== format.type))
    return from.node.kind === 'file' ? 'Invalid argument' : 'No such device'
  return Mount.of({ tree: format.tree, type: format.type, source }, { isReadOnly })
}

const units: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 }

function bytesOf(size: string): number | undefined {
  const [, digits, unit = ''] = /^(\d+)([kmg]?)$/i.exec(size) ?? []
  return digits === undefined ? undefined : Number(digits) * (units[unit.toLowerCase()] as number)
}

/** `umount [-l] TARGET|SOURCE…` */
async function umount(process: Process, args: ParsedOptions): Promise<ProgramOutput> {
  const operands = args.operands
  for (const path of operands) {
    const failWith = (reason: string): ProgramOutput => errorResult(`umount: can't unmount ${path}: ${reason}`, 32)
    if (!(await canMount(process))) return failWith('Operation not permitted')
    const at =
      (await readMountInfo(process)).findLast(({ source }) => source === path && path.startsWith('/dev/'))?.at ?? path
    const location = process.fs.locate(absolutePathOf(process, at))
    if (location === undefined) return failWith('No such file or directory')
    if (location.relativePath !== '') return failWith('Invalid argument')
    if (location.mount === process.fs.root.mount) return failWith('Device or resource busy')
    try {
      location.mount.unmount(args.has('l'))
    } catch {
      return failWith('Device or resource busy')
    }
  }
  return stdoutResult()
}
