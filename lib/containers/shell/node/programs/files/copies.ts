// Implements cp, mv, install and dd. They copy in chunks, so a file can be as large as its filesystem allows.

import type { FileStat } from '../../../../filesystem/index.js'
import { baseName } from '../../system/bytes.js'
import { Failure, systemError, trying, unsupported } from '../../system/failures.js'
import { FileStream, type OpenMode } from '../../system/open-files.js'
import { type Options, parseOptions, parseSize } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { copy, eachOperand } from '../../system/readers.js'
import type { Stream } from '../../system/streams.js'
import { dirName, makeDirectories } from './files.js'
import { applyMode, idOf } from './modes.js'
import { below, type Entry, walk } from './walk.js'

/** Calls `work` with each source and its destination path. */
async function eachPair(process: Process, options: Options, work: (from: string, to: string) => Promise<unknown>): Promise<number> {
  const sources = [...options.expect(options.has('t') ? 1 : 2)]
  const target = options.value('t') ?? (sources.pop() as string)
  const isInto = !options.has('T') && (await process.stat(target))?.isDirectory === true
  if (!isInto && (sources.length > 1 || options.has('t'))) throw new Failure(`target '${target}' is not a directory`)
  return eachOperand(process, sources, async from => {
    const found = await process.stat(from, false)
    if (!isInto && target.endsWith('/') && found?.isDirectory === false) throw new Failure(`can't create '${target}': Not a directory`)
    // `cp -r folder/.. target` copies into the target itself, as with `folder/.`.
    return work(from, isInto ? below(target, baseName(from).replace(/^\.\.$/, '.')) : target)
  })
}

const copyBytes = (process: Process, from: string, to: string): Promise<void> =>
  process.using(from === '-' ? './-' : from, 'read', async source => {
    const target = await trying(`can't create '${to}'`, process.open(to, 'write'))
    await copy(process, source, target).finally(() => target.release())
  })

/** Returns whether `-n` or `-u` prevents overwriting the existing file. */
const isKept = (options: Options, source: FileStat, old: FileStat | undefined): boolean =>
  old !== undefined && !source.isDirectory && (options.has('n') || (options.has('u') && old.mtime >= source.mtime))

function preserved(options: Options): ReadonlySet<string> {
  const listOf = (text: string): string[] => (text === '' || text === 'all' ? ['mode', 'ownership', 'timestamps'] : text.split(','))
  const kept = new Set([...(options.has('a', 'p') ? [''] : []), ...options.values('preserve')].flatMap(listOf))
  for (const name of options.values('no-preserve').flatMap(listOf)) kept.delete(name)
  const strange = [...kept].find(name => !listOf('').includes(name))
  if (strange !== undefined) throw unsupported(`--preserve=${strange}`)
  return kept
}

async function copyTree(process: Process, options: Options, from: string, to: string): Promise<number> {
  const isDeep = options.has('r', 'a')
  const kept = preserved(options)
  const chosen = options.last('L', 'H', 'P', 'a') ?? (isDeep ? 'P' : 'H')
  const top = await process.stat(from)
  if (top?.isDirectory && !isDeep && chosen !== 'P') return process.complain(`omitting directory '${from}'`).then(() => 1)
  if (top?.isDirectory && (await isWithin(process, to, from))) return process.complain(`can't copy '${from}' into itself`).then(() => 1)
  const made = new Map<string, boolean>() // Maps each source path to whether its target was newly created.
  const targetOf = ({ path, depth }: Entry): string => (depth === 0 ? to : below(to, path.slice(from.length).replace(/^\//, '')))
  let code = 0
  const before = async (entry: Entry): Promise<boolean> => {
    try {
      const isNew = await copyEntry(process, options, entry, targetOf(entry))
      if (isNew !== undefined) made.set(entry.path, isNew)
      return true
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      code = await process.report(error)
      return false
    }
  }
  const after = async (entry: Entry): Promise<void> => {
    const { stat } = entry
    const [isNew, path] = [made.get(entry.path), process.path(targetOf(entry))]
    if (!made.delete(entry.path)) return
    // If the user is not allowed to change the owner, the error is silently ignored.
    if (kept.has('ownership')) await process.fs.chown(path, stat, false).catch(() => undefined)
    if (stat.isSymbolicLink) return
    const isPlain = options.values('no-preserve').some(list => /mode|all/.test(list))
    if (kept.has('mode')) await process.fs.chmod(path, stat.mode)
    else if (isNew && !isPlain)
      await process.fs.chmod(path, (stat.mode & 0o777 & ~process.umask) | ((await process.fs.stat(path)).mode & 0o2000))
    if (kept.has('timestamps')) await process.fs.utimes(path, stat.mtime, stat.mtime)
  }
  const follows = chosen === 'L' ? 'all' : chosen === 'H' ? 'named' : 'none'
  return (await walk(process, from, { follows, before, after })) | code
}

async function isWithin(process: Process, inner: string, outer: string): Promise<boolean> {
  const real = (path: string): Promise<string> => process.fs.realpath(process.path(path))
  const place = await real(inner).catch(() => real(dirName(inner)).catch(() => ''))
  return below(place, '').startsWith(below(await real(outer), ''))
}

/** Copies one entry. Returns whether the target was newly created, or undefined if it was skipped. */
async function copyEntry(process: Process, options: Options, { path, stat }: Entry, to: string): Promise<boolean | undefined> {
  const create = <T>(work: Promise<T>): Promise<T> => trying(`can't create '${to}'`, work)
  const [old, own] = [await process.stat(to), await process.stat(to, false)]
  const follows = options.last('L', 'H', 'P', 'a') ?? (options.has('r') ? 'P' : 'H')
  if (stat.isSymbolicLink && (follows === 'L' || !options.has('r', 'a', 'P'))) throw systemError('ENOENT')
  if (isKept(options, stat, old)) return undefined
  if (old !== undefined && old.identity === stat.identity) throw new Failure(`'${path}' and '${to}' are the same file`)
  if (own !== undefined && (stat.isDirectory ? old?.isDirectory !== true : own.isDirectory))
    throw new Failure(`can't overwrite '${to}' with '${path}'`)
  const isNode = stat.isSymbolicLink || (stat.special !== undefined && options.has('r', 'a'))
  const isLocked = options.has('f') && old !== undefined && !process.fs.allows(process.path(to), 2)
  const isReplaced = own !== undefined && !stat.isDirectory && (isNode || isLocked || options.has('remove-destination'))
  if (isReplaced) await create(process.fs.rm(process.path(to)))
  if (stat.isDirectory) await (old === undefined ? create(process.fs.mkdir(process.path(to))) : undefined)
  else if (stat.isSymbolicLink) await create(process.fs.symlink(await process.fs.readlink(process.path(path)), process.path(to)))
  else if (isNode && stat.special !== undefined) await create(process.fs.mknod(process.path(to), stat.special))
  else await copyBytes(process, path, to)
  if (options.has('v') && !(stat.isDirectory && old !== undefined)) await process.print(`'${path}' -> '${to}'\n`)
  return (old === undefined || isReplaced) && (await process.stat(to, false)) !== undefined
}

const targetOptions = 't|target-directory= T|no-target-directory v|verbose'
const cpOptions =
  `${targetOptions} r|R|recursive a|archive p preserve? no-preserve= f|force n|no-clobber u|update ` +
  'L|dereference H P|d|no-dereference remove-destination'

const cp: Program = (process, args) => {
  const options = parseOptions(args, cpOptions)
  return eachPair(process, options, (from, to) => copyTree(process, options, from, to))
}

const mv: Program = (process, args) => {
  const options = parseOptions(args, `${targetOptions} f|force n|no-clobber u|update`)
  return eachPair(process, options, async (from, to) => {
    const [source, old] = [await process.fs.lstat(process.path(from)), await process.stat(to, false)]
    if (isKept(options, source, old)) return 0
    if (old !== undefined && old.isDirectory !== source.isDirectory) throw systemError(old.isDirectory ? 'EISDIR' : 'ENOTDIR')
    const treeOf = (path: string): unknown => process.fs.spotOf(process.path(dirName(path)))?.mount.tree
    if (treeOf(from) === treeOf(to)) await process.fs.mv(process.path(from), process.path(to))
    else {
      if (old !== undefined) await process.fs.rm(process.path(to))
      if ((await copyTree(process, parseOptions(['-a'], cpOptions), from, to)) !== 0) return 1
      await process.fs.rm(process.path(from), { recursive: true })
    }
    if (options.has('v')) await process.print(`renamed '${from}' -> '${to}'\n`)
    return 0
  })
}

const install: Program = async (process, args) => {
  const options = parseOptions(args, `${targetOptions} d|directory D c m|mode= o|owner= g|group= p|preserve-timestamps`)
  const [user, group] = [options.value('o'), options.value('g')]
  const owner = { ...(user && { uid: await idOf(process, 'user', user) }), ...(group && { gid: await idOf(process, 'group', group) }) }
  const finish = async (path: string): Promise<void> => {
    if (options.has('o', 'g')) await process.fs.chown(process.path(path), owner)
    await process.fs.chmod(process.path(path), applyMode(options.value('m') ?? '755', 0, options.has('d'), 0))
  }
  process.umask = 0o022
  if (options.has('d')) return eachOperand(process, options.expect(1), path => makeDirectories(process, path).then(() => finish(path)))
  const folder = options.value('t') ?? dirName(options.operands.at(-1) ?? '.')
  if (options.has('D')) await trying(folder, makeDirectories(process, folder))
  return eachPair(process, options, async (from, to) => {
    const { mtime, identity } = await process.fs.stat(process.path(from))
    if ((await process.stat(to))?.identity === identity) throw new Failure(`'${from}' and '${to}' are the same file`)
    await process.fs.rm(process.path(to), { force: true })
    await copyBytes(process, from, to)
    await finish(to)
    if (options.has('p')) await process.fs.utimes(process.path(to), mtime, mtime)
    if (options.has('v')) await process.print(`'${from}' -> '${to}'\n`)
  })
}

// dd ---------------------------------------------------------------------------------------------------------

const ddOperands = new Set(['if', 'of', 'bs', 'ibs', 'obs', 'count', 'skip', 'seek', 'conv', 'status', 'iflag', 'oflag'])
const ddFlags =
  /^(conv=(fsync|fdatasync|notrunc)|iflag=(fullblock|direct|nocache)|oflag=(append|direct|d?sync|nocache)|status=(none|noxfer|progress))$/

const dd: Program = async (process, args) => {
  const given = new Map(args.map(arg => [arg.split('=', 1)[0] as string, arg.slice(arg.indexOf('=') + 1)] as const))
  const flags = ['conv', 'iflag', 'oflag', 'status'].flatMap(name => (given.get(name)?.split(',') ?? []).map(flag => `${name}=${flag}`))
  const strange = args.find(arg => !ddOperands.has(/^(\w+)=/.exec(arg)?.[1] ?? '')) ?? flags.find(flag => !ddFlags.test(flag))
  if (strange !== undefined) throw unsupported(strange)
  const size = (name: string, otherwise: number): number => (given.has(name) ? parseSize(given.get(name) as string) : otherwise)
  const [block, from, to] = [size('bs', size('ibs', 512)), given.get('if'), given.get('of')]
  if (block === 0) throw new Failure("invalid number '0'")
  const seek = size('seek', 0) * size('bs', size('obs', 512))
  const open = async (name: string, mode: OpenMode): Promise<Stream> =>
    process.keep(await trying(`failed to open '${name}'`, process.open(name, mode)))
  const source = from === undefined ? process.file(0) : await open(from, 'read')
  const target = to === undefined ? process.file(1) : await open(to, flags.includes('oflag=append') ? 'append' : 'update')
  if (target instanceof FileStream) {
    if (to !== undefined && !flags.includes('conv=notrunc')) await trying(to, process.fs.truncate(process.path(to), seek))
    target.position += seek
  } else if (seek > 0 && to !== '/dev/null') throw new Failure('cannot seek: Illegal seek')
  if (source instanceof FileStream) source.position += size('skip', 0) * block
  else await transfer(process, source, undefined, size('skip', 0) * block)
  const { bytes, fault } = await transfer(process, source, target, size('count', Number.POSITIVE_INFINITY) * block)
  if (fault !== undefined) await process.complain(`error writing '${to ?? 'standard output'}': ${fault}`)
  else if (target instanceof FileStream && flags.some(flag => /sync$/.test(flag)))
    await trying(`fsync failed for '${to}'`, process.wait(target.sync()))
  const records = `${Math.floor(bytes / block)}+${bytes % block === 0 ? 0 : 1}`
  if (!flags.includes('status=none')) await process.warn(`${records} records in\n${records} records out\n`)
  return fault === undefined ? 0 : 1
}

/** Copies up to `most` bytes. Without a target, the bytes are discarded. */
async function transfer(
  process: Process,
  source: Stream,
  target: Stream | undefined,
  most: number
): Promise<{ bytes: number; fault?: string }> {
  let bytes = 0
  while (bytes < most) {
    const piece = await process.read(source)
    if (piece === undefined) break
    const taken = piece.slice(0, most - bytes)
    source.unread(piece.slice(taken.length))
    try {
      if (target !== undefined) await process.write(target, taken)
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      return { bytes, fault: error.message.replace('write error: ', '') }
    }
    bytes += taken.length
  }
  return { bytes }
}

export const copyingPrograms: Readonly<Record<string, Program>> = { cp, mv, install, dd }
