// Implements mount, umount, findmnt, mountpoint and df for the simulated shell. Changing mounts requires the SYS_ADMIN
// capability.
//
// It supports tmpfs, bind mounts, and filesystems that mkfs has created on a device or a file. Any other filesystem is
// rejected.

import { FileFault, FileTree, formatOf, Mount, type Spot, volumeBytesMax } from '../../../../filesystem/index.js'
import { unsupported } from '../../system/failures.js'
import type { Options } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { mayMount } from '../launchers.js'
import { done, failed, pathOf, type Report, reporting } from '../reports.js'

export const mountPrograms: Readonly<Record<string, Program>> = {
  mount: reporting('t|types= o|options= r|read-only B|bind rbind', mount),
  umount: reporting('l|lazy f|force', umount),
  findmnt: reporting('n|noheadings l|list t|types= o|output= T|target= M|mountpoint= S|source=', findmnt),
  mountpoint: reporting('q|quiet', mountpoint),
  df: reporting('h|human-readable k m P|portability', df)
}

// Listing mounts

interface Row {
  readonly id: string
  readonly within: string
  readonly source: string
  readonly at: string
  readonly type: string
  readonly options: string
}

const plain = (text: string): string => text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)))

/** Parses /proc/self/mountinfo. */
async function rows(process: Process): Promise<readonly Row[]> {
  const lines = (await process.fs.readFile('/proc/self/mountinfo').catch(() => '')).split('\n').filter(line => line !== '')
  return lines.map(line => {
    const [own = '', whole = ''] = line.split(' - ')
    const [id = '', within = '', , , at = '', options = ''] = own.split(' ')
    const [type = '', source = '', more = 'rw'] = whole.split(' ')
    return { id, within, source: plain(source), at: plain(at), type, options: more === 'rw' ? options : `${options},${more}` }
  })
}

const findmntColumns = { TARGET: 'at', SOURCE: 'source', FSTYPE: 'type', OPTIONS: 'options' } as const

/** `findmnt [-n] [-l] [-t TYPES] [-o COLUMNS] [-T PATH] [TARGET|SOURCE]` */
async function findmnt(process: Process, given: Options): Promise<Report> {
  const rest = given.operands
  const all = await rows(process)
  const wanted = rest[0] ?? given.value('M') ?? given.value('S')
  const types = given.value('t')?.split(',')
  const home = given.has('T') ? homeOf(all, pathOf(process, given.value('T') ?? '')) : undefined
  const shown = all.filter(row => {
    if (home !== undefined) return row === home
    return (wanted === undefined || [row.at, row.source].includes(wanted)) && types?.includes(row.type) !== false
  })
  const columns = (given.value('o')?.toUpperCase().split(',') ?? Object.keys(findmntColumns)) as (keyof typeof findmntColumns)[]
  const strange = columns.find(column => !Object.hasOwn(findmntColumns, column))
  if (strange !== undefined) return failed(`findmnt: unknown column: ${strange}`)
  const cells = shown.map(row => columns.map(column => row[findmntColumns[column]]))
  const table = given.has('n') ? cells : [columns, ...cells]
  const widths = columns.map((_, at) => Math.max(...table.map(line => line[at]?.length ?? 0)))
  const text = table
    .map(
      line =>
        `${line
          .map((cell, at) => cell.padEnd(widths[at] as number))
          .join(' ')
          .trimEnd()}\n`
    )
    .join('')
  return shown.length === 0 ? { stdout: '', stderr: '', exitCode: 1 } : done(text)
}

/** Returns the mount that contains a path. If several are stacked on one mount point, the last one wins. */
function homeOf(all: readonly Row[], path: string): Row | undefined {
  const homes = all.filter(({ at }) => at === '/' || `${path}/`.startsWith(`${at}/`))
  return homes.reduce((best: Row | undefined, one) => (best === undefined || one.at.length >= best.at.length ? one : best), undefined)
}

/** `mountpoint [-q] PATH` */
function mountpoint(process: Process, given: Options): Report {
  const rest = given.operands
  const path = rest[0] ?? ''
  const spot = process.fs.spotOf(pathOf(process, path))
  const isQuiet = given.has('q')
  if (spot === undefined) return isQuiet ? { ...done(), exitCode: 1 } : failed(`mountpoint: ${path}: No such file or directory`)
  const isPoint = spot.inner === ''
  return { stdout: isQuiet ? '' : `${path} is ${isPoint ? '' : 'not '}a mountpoint\n`, stderr: '', exitCode: isPoint ? 0 : 1 }
}

const kernel = new Set(['proc', 'cgroup2', 'devtmpfs'])

/** The reported size of a filesystem is the limit that the simulated shell enforces for it. */
async function df(process: Process, given: Options): Promise<Report> {
  const all = (await rows(process)).filter(({ type }) => !kernel.has(type))
  const rest = given.operands
  const missing = rest.find(path => process.fs.spotOf(pathOf(process, path)) === undefined)
  if (missing !== undefined) return failed(`df: ${missing}: can't find mount point`)
  const wanted = rest.map(path => homeOf(all, pathOf(process, path)))
  const size = (bytes: number): string =>
    given.has('h') ? `${(bytes / 2 ** 20).toFixed(1)}M` : String(Math.ceil(bytes / (given.has('m') ? 2 ** 20 : 1024)))
  const lines = all
    .filter(row => wanted.length === 0 || wanted.includes(row))
    .map(row => {
      const { bytesMax: total = volumeBytesMax, bytes: taken = 0 } = process.fs.spotOf(row.at)?.mount.tree ?? {}
      const share = `${Math.ceil((100 * taken) / total)}%`
      return `${row.source.padEnd(20)} ${[total, taken, total - taken].map(bytes => size(bytes).padStart(9)).join(' ')} ${share.padStart(4)} ${row.at}\n`
    })
  const unit = given.has('h') ? '     Size' : given.has('m') ? '1M-blocks' : '1K-blocks'
  return done(`${'Filesystem'.padEnd(20)} ${unit}      Used Available Use% Mounted on\n${lines.join('')}`)
}

// Mounting and unmounting

/**
 * Supports `mount [-t TYPE] [-o OPTIONS] [--bind|--rbind] SOURCE TARGET` and `mount -o remount,ro|rw TARGET`. Without
 * operands, it lists the mounts.
 */
async function mount(process: Process, given: Options): Promise<Report> {
  const rest = given.operands
  const types = given.value('t')?.split(',')
  if (rest.length === 0) {
    const shown = (await rows(process)).filter(({ type }) => types?.includes(type) !== false)
    return done(shown.map(({ source, at, type, options }) => `${source} on ${at} type ${type} (${options})\n`).join(''))
  }
  if (!(await mayMount(process))) return failed('mount: permission denied (are you root?)')
  const options = [
    ...given.values('o').flatMap(list => list.split(',')),
    ...(given.has('rbind') ? ['rbind'] : []),
    ...(given.has('r') ? ['ro'] : []),
    ...(given.has('B') ? ['bind'] : [])
  ]
  const strange = options.find(option => !/^(ro|rw|remount|r?bind|loop|defaults|(no|rel)atime|nosuid|nodev|(size|mode)=.*)$/.test(option))
  if (strange !== undefined) throw unsupported(`the mount option ${strange}`)
  const isReadOnly = options.includes('ro')
  const [source = '', target = source] = rest
  const spot = process.fs.spotOf(pathOf(process, target))
  const refused = (why: string): Report => failed(`mount: mounting ${source} on ${target} failed: ${why}`, 32)
  if (spot === undefined) return refused('No such file or directory')
  if (options.includes('remount')) {
    if (spot.inner !== '') return refused('Invalid argument')
    spot.mount.isReadOnly = isReadOnly
    return done()
  }
  const asked = { source, type: types?.[0], options, isReadOnly }
  const made = mountable(asked, process.fs.spotOf(pathOf(process, source)), spot)
  if (typeof made === 'string') return refused(made)
  try {
    made.mountAt(spot)
  } catch (error) {
    return refused(error instanceof FileFault && error.code === 'ENOTDIR' ? 'Not a directory' : 'Invalid argument')
  }
  return done()
}

interface Asked {
  readonly source: string
  readonly type: string | undefined
  readonly options: readonly string[]
  readonly isReadOnly: boolean
}

/** Returns the mount to attach, or an error message. */
function mountable({ source, type, options, isReadOnly }: Asked, from: Spot | undefined, at: Spot): Mount | string {
  const isDeep = options.includes('rbind')
  if (isDeep || options.includes('bind'))
    return from === undefined ? 'No such file or directory' : Mount.copy(from, { isReadOnly, propagation: 'shared' }, isDeep)
  const given = (name: string): string | undefined => options.find(one => one.startsWith(`${name}=`))?.slice(name.length + 1)
  if (type === 'tmpfs' || type === 'ramfs') {
    const size = given('size')
    const bytesMax = size === undefined ? volumeBytesMax : bytesOf(size)
    if (bytesMax === undefined) return 'Invalid argument'
    const tree = new FileTree(Math.min(bytesMax, volumeBytesMax), at.mount.tree.nowMs, Number.parseInt(given('mode') ?? '1777', 8))
    return Mount.of({ tree, type, source, ...(size !== undefined && { options: `size=${Math.floor(bytesMax / 1024)}k` }) }, { isReadOnly })
  }
  if (from === undefined) return 'No such file or directory'
  const format = formatOf(from.node)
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
async function umount(process: Process, given: Options): Promise<Report> {
  const rest = given.operands
  for (const path of rest) {
    const refused = (why: string): Report => failed(`umount: can't unmount ${path}: ${why}`, 32)
    if (!(await mayMount(process))) return refused('Operation not permitted')
    const at = (await rows(process)).findLast(({ source }) => source === path && path.startsWith('/dev/'))?.at ?? path
    const spot = process.fs.spotOf(pathOf(process, at))
    if (spot === undefined) return refused('No such file or directory')
    if (spot.inner !== '') return refused('Invalid argument')
    if (spot.mount === process.fs.root.mount) return refused('Device or resource busy')
    try {
      spot.mount.unmount(given.has('l'))
    } catch {
      return refused('Device or resource busy')
    }
  }
  return done()
}
