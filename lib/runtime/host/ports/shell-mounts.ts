// Mounts: commands of the simulated shell about what is mounted: mount, umount, findmnt, mountpoint, df. Only who has SYS_ADMIN changes it.
//
// What can be mounted: a tmpfs, a place once more (bind), and what mkfs has made of a device or a file. Any other filesystem is refused.

import type { Command, ExecResult, ResolvedCommandContext } from 'just-bash'
import { FileFault, FileTree } from './file-tree.js'
import type { FileView } from './file-view.js'
import { formatOf } from './loop-devices.js'
import { Mount, type Spot } from './mounts.js'
import { type RootProcess, sysAdmin } from './shell-roots.js'
import { volumeBytesMax } from './shell-volumes.js'

type Files = Pick<FileView, 'spotOf' | 'root'>
type MountProcess = Pick<RootProcess, 'uid' | 'may'>

export const mountCommands = (process: MountProcess, files: Files): readonly Command[] => [
  { name: 'mount', execute: (args, ctx) => mount(process, files, args, ctx) },
  { name: 'umount', execute: (args, ctx) => umount(process, files, args, ctx) },
  { name: 'findmnt', execute: findmnt },
  { name: 'mountpoint', execute: async (args, ctx) => mountpoint(files, args, ctx) },
  { name: 'df', execute: (args, ctx) => df(files, args, ctx) }
]

const done = (stdout = ''): ExecResult => ({ stdout, stderr: '', exitCode: 0 })
const failed = (stderr: string, exitCode = 1): ExecResult => ({ stdout: '', stderr: `${stderr}\n`, exitCode })

// What is mounted ------------------------------------------------------------------------------------------

interface Row {
  readonly id: string
  readonly within: string
  readonly source: string
  readonly at: string
  readonly type: string
  readonly options: string
}

const plain = (text: string): string => text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)))

/** As /proc/self/mountinfo tells. */
async function rows(ctx: ResolvedCommandContext): Promise<readonly Row[]> {
  const lines = (await ctx.fs.readFile('/proc/self/mountinfo').catch(() => '')).split('\n').filter(line => line !== '')
  return lines.map(line => {
    const [own = '', whole = ''] = line.split(' - ')
    const [id = '', within = '', , , at = '', options = ''] = own.split(' ')
    const [type = '', source = '', more = 'rw'] = whole.split(' ')
    return { id, within, source: plain(source), at: plain(at), type, options: more === 'rw' ? options : `${options},${more}` }
  })
}

const findmntColumns = { TARGET: 'at', SOURCE: 'source', FSTYPE: 'type', OPTIONS: 'options' } as const

/** `findmnt [-n] [-l] [-t TYPES] [-o COLUMNS] [-T PATH] [TARGET|SOURCE]` */
async function findmnt(args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  const { letters, values, rest } = parse(args, 'toTMS')
  const all = await rows(ctx)
  const wanted = rest[0] ?? values.M ?? values.S
  const types = values.t?.split(',')
  const home = values.T === undefined ? undefined : homeOf(all, ctx.fs.resolvePath(ctx.cwd, values.T))
  const shown = all.filter(row => {
    if (home !== undefined) return row === home
    return (wanted === undefined || [row.at, row.source].includes(wanted)) && types?.includes(row.type) !== false
  })
  const columns = (values.o?.toUpperCase().split(',') ?? Object.keys(findmntColumns)) as (keyof typeof findmntColumns)[]
  const strange = columns.find(column => !Object.hasOwn(findmntColumns, column))
  if (strange !== undefined) return failed(`findmnt: unknown column: ${strange}`)
  const cells = shown.map(row => columns.map(column => row[findmntColumns[column]]))
  const table = letters.has('n') ? cells : [columns, ...cells]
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

/** What a path is in: of what is mounted over each other the last. */
function homeOf(all: readonly Row[], path: string): Row | undefined {
  const homes = all.filter(({ at }) => at === '/' || `${path}/`.startsWith(`${at}/`))
  return homes.reduce((best: Row | undefined, one) => (best === undefined || one.at.length >= best.at.length ? one : best), undefined)
}

/** `mountpoint [-q] PATH` */
function mountpoint(files: Files, args: readonly string[], ctx: ResolvedCommandContext): ExecResult {
  const { letters, rest } = parse(args)
  const path = rest[0] ?? ''
  const spot = files.spotOf(ctx.fs.resolvePath(ctx.cwd, path))
  const isQuiet = letters.has('q')
  if (spot === undefined) return isQuiet ? { ...done(), exitCode: 1 } : failed(`mountpoint: ${path}: No such file or directory`)
  const isPoint = spot.inner === ''
  return { stdout: isQuiet ? '' : `${path} is ${isPoint ? '' : 'not '}a mountpoint\n`, stderr: '', exitCode: isPoint ? 0 : 1 }
}

const kernel = new Set(['proc', 'cgroup2', 'devtmpfs'])

/** What a filesystem holds is what this shell lets it hold. */
async function df(files: Files, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  const all = (await rows(ctx)).filter(({ type }) => !kernel.has(type))
  const { letters, rest } = parse(args, 't')
  const wanted = rest.map(path => homeOf(all, ctx.fs.resolvePath(ctx.cwd, path)))
  const size = (bytes: number): string => (letters.has('h') ? `${(bytes / 2 ** 20).toFixed(1)}M` : String(Math.ceil(bytes / 1024)))
  const lines = all
    .filter(row => wanted.length === 0 || wanted.includes(row))
    .map(row => {
      const { bytesMax: total = volumeBytesMax, bytes: taken = 0 } = files.spotOf(row.at)?.mount.tree ?? {}
      const share = `${Math.ceil((100 * taken) / total)}%`
      return `${row.source.padEnd(20)} ${[total, taken, total - taken].map(bytes => size(bytes).padStart(9)).join(' ')} ${share.padStart(4)} ${row.at}\n`
    })
  const unit = letters.has('h') ? '     Size' : '1K-blocks'
  return done(`${'Filesystem'.padEnd(20)} ${unit}      Used Available Use% Mounted on\n${lines.join('')}`)
}

// Changes --------------------------------------------------------------------------------------------------

/** `mount [-t TYPE] [-o OPTIONS] [--bind|--rbind] SOURCE TARGET`, `mount -o remount,ro|rw TARGET`; without a target it lists. */
async function mount(process: MountProcess, files: Files, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  const { letters, values, words, rest } = parse(args, 'to')
  const types = values.t?.split(',')
  if (rest.length === 0) {
    const shown = (await rows(ctx)).filter(({ type }) => types?.includes(type) !== false)
    return done(shown.map(({ source, at, type, options }) => `${source} on ${at} type ${type} (${options})\n`).join(''))
  }
  if (process.uid !== 0 || !(await process.may(sysAdmin))) return failed('mount: permission denied (are you root?)')
  const options = [...(values.o?.split(',') ?? []), ...words, ...(letters.has('r') ? ['ro'] : []), ...(letters.has('B') ? ['bind'] : [])]
  const isReadOnly = options.includes('ro')
  const [source = '', target = source] = rest
  const spot = files.spotOf(ctx.fs.resolvePath(ctx.cwd, target))
  const refused = (why: string): ExecResult => failed(`mount: mounting ${source} on ${target} failed: ${why}`, 32)
  if (spot === undefined) return refused('No such file or directory')
  if (options.includes('remount')) {
    if (spot.inner !== '') return refused('Invalid argument')
    spot.mount.isReadOnly = isReadOnly
    return done()
  }
  const asked = { source, type: types?.[0], options, isReadOnly }
  const made = mountable(asked, files.spotOf(ctx.fs.resolvePath(ctx.cwd, source)), spot)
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

/** What is to be mounted, or why there is no such thing. */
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
async function umount(process: MountProcess, files: Files, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  const { letters, rest } = parse(args, 't')
  for (const path of rest) {
    const refused = (why: string): ExecResult => failed(`umount: can't unmount ${path}: ${why}`, 32)
    if (process.uid !== 0 || !(await process.may(sysAdmin))) return refused('Operation not permitted')
    const at = (await rows(ctx)).findLast(({ source }) => source === path && path.startsWith('/dev/'))?.at ?? path
    const spot = files.spotOf(ctx.fs.resolvePath(ctx.cwd, at))
    if (spot === undefined) return refused('No such file or directory')
    if (spot.inner !== '') return refused('Invalid argument')
    if (spot.mount === files.root.mount) return refused('Device or resource busy')
    try {
      spot.mount.unmount(letters.has('l'))
    } catch {
      return refused('Device or resource busy')
    }
  }
  return done()
}

interface Parsed {
  readonly letters: ReadonlySet<string>
  readonly values: Readonly<Record<string, string>> // Of letters that take one.
  readonly words: readonly string[] // Long options.
  readonly rest: readonly string[]
}

function parse(args: readonly string[], takesValue = ''): Parsed {
  const [letters, values, words, rest] = [new Set<string>(), {} as Record<string, string>, [] as string[], [] as string[]]
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string
    if (arg.startsWith('--')) words.push(arg.slice(2))
    else if (!/^-./.test(arg)) rest.push(arg)
    else {
      const at = [...arg].findIndex((letter, at) => at > 0 && takesValue.includes(letter))
      for (const letter of arg.slice(1, at < 0 ? undefined : at)) letters.add(letter)
      if (at > 0) values[arg[at] as string] = arg.slice(at + 1) || (args[++i] ?? '')
    }
  }
  return { letters, values, words, rest }
}
