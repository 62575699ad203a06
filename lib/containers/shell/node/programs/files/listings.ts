// Programs that print information about files: ls, stat and du.

import type { FileStat } from '../../../../filesystem/index.js'
import { expandEscapes, joinLines, toByteString } from '../../system/byte-strings.js'
import { strerror, unsupported } from '../../system/errors.js'
import { type ParsedOptions, parseOptions } from '../../system/getopt-parser.js'
import { forEachOperand } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { formatTime } from '../date.js'
import { formatMode, readAccountNames, typeLetter } from './permissions.js'
import { joinPath, type WalkEntry, walkAll } from './walk.js'

const blockBytes = 4096
const halfYearMs = 182 * 86_400_000

interface ListingEntry {
  readonly name: string
  readonly path: string
  readonly stat: FileStat
}

const allocatedBytes = ({ size, isSymbolicLink }: FileStat): number =>
  isSymbolicLink ? 0 : Math.ceil(size / blockBytes) * blockBytes

function formatHumanSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  const size = bytes / 1024 ** power
  return power === 0
    ? String(bytes)
    : `${size < 10 ? (Math.ceil(size * 10) / 10).toFixed(1) : Math.ceil(size)}${' KMGT'[power]}`
}

const ls: Program = async (process, args) => {
  const options = parseOptions(
    args,
    '1 l n a|all A|almost-all d|directory h|human-readable t S r|reverse R|recursive i|inode F|classify p L H color?'
  )
  if (options.value('color') === 'always') throw unsupported('option --color=always')
  const names = options.operands.length > 0 ? options.operands : ['.']
  const found: ListingEntry[] = []
  const follows = options.has('L', 'H') || !options.has('l', 'n', 'd', 'F')
  let code = await forEachOperand(process, names, async name => {
    const stat = (follows ? await process.stat(name) : undefined) ?? (await process.fs.lstat(process.path(name)))
    found.push({ name, path: name, stat })
  })
  const shouldListContents = ({ stat }: ListingEntry): boolean => stat.isDirectory && !options.has('d')
  const all = sortEntries(found, options)
  let isFirst = all.every(shouldListContents)
  await process.print(
    await formatRows(
      process,
      options,
      all.filter(entry => !shouldListContents(entry))
    )
  )
  const listFolder = async (folder: string): Promise<void> => {
    const entries = sortEntries(await entriesOf(process, options, folder), options)
    const total = entries.reduce((sum, { stat }) => sum + allocatedBytes(stat), 0)
    if (names.length > 1 || options.has('R')) await process.print(`${isFirst ? '' : '\n'}${folder}:\n`)
    isFirst = false
    if (options.has('l', 'n'))
      await process.print(`total ${options.has('h') ? formatHumanSize(total) : total / 1024}\n`)
    await process.print(await formatRows(process, options, entries))
    if (options.has('R'))
      await listFolders(entries.filter(({ name, stat }) => stat.isDirectory && !/^\.\.?$/.test(name)))
  }
  const listFolders = async (folders: readonly ListingEntry[]): Promise<void> => {
    for (const { path } of folders) {
      await listFolder(path).catch(async error => {
        await process.printError(`can't open '${path}': ${strerror(error)}`)
        code = 1
      })
    }
  }
  await listFolders(all.filter(shouldListContents))
  return code && !process.isBusyBox ? 2 : code
}

async function entriesOf(process: Process, options: ParsedOptions, folder: string): Promise<ListingEntry[]> {
  const names = (await process.list(folder)).filter(name => options.has('a', 'A') || !name.startsWith('.'))
  const entries: ListingEntry[] = []
  for (const name of options.last('a', 'A') === 'a' ? ['.', '..', ...names] : names) {
    const path = joinPath(folder, name)
    entries.push({
      name,
      path,
      stat: (options.has('L') ? await process.stat(path) : undefined) ?? (await process.fs.lstat(process.path(path)))
    })
  }
  return entries
}

function sortEntries(entries: readonly ListingEntry[], options: ParsedOptions): ListingEntry[] {
  const by = options.last('t', 'S')
  const sortKey = ({ stat }: ListingEntry): number => (by === 't' ? stat.mtime.getTime() : by === 'S' ? stat.size : 0)
  const all = entries.toSorted((a, b) => sortKey(b) - sortKey(a) || (a.name < b.name ? -1 : 1))
  return options.has('r') ? all.reverse() : all
}

async function formatRows(process: Process, options: ParsedOptions, entries: readonly ListingEntry[]): Promise<string> {
  const isLong = options.has('l', 'n')
  const [users, groups] =
    options.has('l') && !options.has('n')
      ? [await readAccountNames(process, 'user'), await readAccountNames(process, 'group')]
      : []
  const rows: string[][] = []
  for (const { name, path, stat } of entries) {
    const indicator =
      { d: '/', l: isLong ? '' : '@', p: '|', s: '=', f: stat.mode & 0o111 ? '*' : '' }[typeLetter(stat)] ?? ''
    const to = isLong && stat.isSymbolicLink ? ` -> ${toByteString(await process.fs.readlink(process.path(path)))}` : ''
    const device = { 'block device': '259, 0', 'character device': '1, 3' }[stat.special as string]
    const atMs = stat.mtime.getTime()
    const longColumns = (): string[] => [
      ...[
        formatMode(stat),
        String(stat.links),
        users?.get(stat.uid) ?? String(stat.uid),
        groups?.get(stat.gid) ?? String(stat.gid)
      ],
      device ?? (options.has('h') ? formatHumanSize(stat.size) : String(stat.size)),
      formatTime(process.host.clusterMs() - atMs > halfYearMs ? '%b %e  %Y' : '%b %e %H:%M', atMs)
    ]
    const displayName = name + (options.has('F') || (options.has('p') && indicator === '/') ? indicator : '') + to
    rows.push([...(options.has('i') ? [String(stat.inode)] : []), ...(isLong ? longColumns() : []), displayName])
  }
  const widths = rows[0]?.map((_, at) => rows.reduce((max, row) => Math.max(max, row[at]?.length ?? 0), 0)) ?? []
  const cell = (text: string, at: number): string => {
    const fromEnd = widths.length - 1 - at
    return fromEnd === 0
      ? text
      : fromEnd === 3 || fromEnd === 4
        ? text.padEnd(widths[at] ?? 0)
        : text.padStart(widths[at] ?? 0)
  }
  return joinLines(rows.map(row => row.map(cell).join(' ')))
}

const kindNames: Readonly<Record<string, string>> = {
  ...{ f: 'regular file', d: 'directory', l: 'symbolic link', p: 'fifo', s: 'socket' },
  ...{ b: 'block special file', c: 'character special file' }
}
const typeBits: Readonly<Record<string, number>> = {
  f: 0x8000,
  d: 0x4000,
  l: 0xa000,
  p: 0x1000,
  s: 0xc000,
  b: 0x6000,
  c: 0x2000
}
const statFormat =
  '  File: %N\n  Size: %s\tBlocks: %b\tIO Block: %o\t%F\nInode: %i\tLinks: %h\nAccess: (%04a/%A)  Uid: (%u/%U)   Gid: (%g/%G)\nModify: %y'
const filesystemNames: Readonly<Record<string, string>> = {
  overlay: 'overlayfs',
  ext4: 'ext2/ext3',
  cgroup2: 'cgroup2fs'
}

const stat: Program = async (process, args) => {
  const options = parseOptions(args, 'L|dereference c|format= printf= f|file-system')
  const printfFormat = options.value('printf')
  const format =
    printfFormat === undefined
      ? `${options.value('c') ?? (options.has('f') ? '  File: "%n"\n  Type: %T' : statFormat)}\n`
      : expandEscapes(printfFormat, 'format')
  const [users, groups] = [await readAccountNames(process, 'user'), await readAccountNames(process, 'group')]
  const printStat = async (name: string): Promise<void> => {
    const path = process.path(name)
    const found = await (options.has('L', 'f') ? process.fs.stat(path) : process.fs.lstat(path))
    const [atMs, letter, type = ''] = [
      found.mtime.getTime(),
      typeLetter(found),
      process.fs.locate(path)?.mount.filesystem.type
    ]
    const [seconds, time] = [Math.floor(atMs / 1000), formatTime('%F %T.%N %z', atMs)]
    const fileValues = {
      ...{
        a: (found.mode & 0o7777).toString(8),
        A: formatMode(found),
        f: ((typeBits[letter] ?? 0) | found.mode).toString(16),
        h: found.links
      },
      ...{
        u: found.uid,
        U: users.get(found.uid) ?? 'UNKNOWN',
        g: found.gid,
        G: groups.get(found.gid) ?? 'UNKNOWN',
        i: found.inode
      },
      ...{
        s: found.size,
        b: allocatedBytes(found) / 512,
        B: 512,
        o: blockBytes,
        X: seconds,
        Y: seconds,
        Z: seconds,
        x: time,
        y: time,
        z: time
      },
      N: found.isSymbolicLink ? `'${name}' -> '${toByteString(await process.fs.readlink(path))}'` : `'${name}'`,
      F: found.isFile && found.size === 0 ? 'regular empty file' : (kindNames[letter] ?? '')
    }
    const values: Readonly<Record<string, string | number>> = {
      n: name,
      '%': '%',
      ...(options.has('f') ? { T: filesystemNames[type] ?? type } : fileValues)
    }
    await process.print(expandFormat(format, values))
  }
  return forEachOperand(process, options.expectOperands(1), printStat, name => `can't stat '${name}'`)
}

/** Replaces the `%x` directives in a format of stat or `find -printf` with their values. */
export const expandFormat = (format: string, values: Readonly<Record<string, string | number>>): string =>
  format.replace(/%([-0]?)(\d{0,3})(T.|.)/gs, (all, flag: string, width: string, letter: string) => {
    const value =
      values[letter] ?? (letter.length > 1 && values.T !== undefined ? `${values.T}${letter.charAt(1)}` : undefined)
    if (value === undefined) throw unsupported(`the conversion ${all}`)
    return flag === '-' ? String(value).padEnd(Number(width)) : String(value).padStart(Number(width), flag || ' ')
  })

const du: Program = async (process, args) => {
  const options = parseOptions(
    args,
    's|summarize a|all c|total k m h|human-readable b|bytes apparent-size d|max-depth= L|dereference'
  )
  const depthMax = options.has('s') ? 0 : (options.number('d') ?? Number.POSITIVE_INFINITY)
  const unit = options.last('k', 'm', 'h', 'b') ?? 'k'
  const printUsage = (bytes: number, path: string): Promise<void> =>
    process.print(
      `${unit === 'h' ? formatHumanSize(bytes) : Math.ceil(bytes / ({ k: 1024, m: 2 ** 20 }[unit] ?? 1))}\t${path}\n`
    )
  const sums = [0] // The grand total, then one for each directory being walked.
  const seen = new Set<unknown>()
  const after = async ({ path, stat, depth }: WalkEntry): Promise<void> => {
    const entryBytes =
      stat.links > 1 && seen.has(stat.identity)
        ? 0
        : options.has('b', 'apparent-size')
          ? stat.size
          : allocatedBytes(stat)
    if (stat.links > 1) seen.add(stat.identity)
    const bytes = entryBytes + (sums.splice(depth + 1)[0] ?? 0)
    sums[depth] = (sums[depth] ?? 0) + bytes
    if (depth <= depthMax && (stat.isDirectory || depth === 0 || options.has('a'))) await printUsage(bytes, path)
  }
  const code = await walkAll(process, options.operands.length > 0 ? options.operands : ['.'], {
    followLinks: options.has('L') ? 'all' : 'none',
    after
  })
  if (options.has('c')) await printUsage(sums[0] ?? 0, 'total')
  return code
}

export const listingPrograms: Readonly<Record<string, Program>> = { ls, stat, du }
