// Implements cp, mv, install and dd. They copy in chunks, so a file can be as large as its filesystem allows.

import type { FileStat } from '../../../../filesystem/index.js'
import { baseName } from '../../system/byte-strings.js'
import { ProgramError, systemError, unsupported, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseOptions, parseSize } from '../../system/getopt-parser.js'
import { copyStream, forEachOperand } from '../../system/input-readers.js'
import { FileStream, type OpenMode } from '../../system/open-files.js'
import type { Process, Program } from '../../system/process.js'
import type { Stream } from '../../system/streams.js'
import { dirName, makeDirectories } from './file-operations.js'
import { applyMode, resolveAccountId } from './permissions.js'
import { joinPath, type WalkEntry, walk } from './walk.js'

/** Calls `work` with each source and its destination path. */
async function forEachSourceAndTarget(
  process: Process,
  options: ParsedOptions,
  work: (from: string, to: string) => Promise<unknown>
): Promise<number> {
  const sources = [...options.expectOperands(options.has('t') ? 1 : 2)]
  const target = options.value('t') ?? (sources.pop() as string)
  const isTargetDirectory = !options.has('T') && (await process.stat(target))?.isDirectory === true
  if (!isTargetDirectory && (sources.length > 1 || options.has('t')))
    throw new ProgramError(`target '${target}' is not a directory`)
  return forEachOperand(process, sources, async from => {
    const found = await process.stat(from, false)
    if (!isTargetDirectory && target.endsWith('/') && found?.isDirectory === false)
      throw new ProgramError(`can't create '${target}': Not a directory`)
    // `cp -r folder/.. target` copies into the target itself, as with `folder/.`.
    return work(from, isTargetDirectory ? joinPath(target, baseName(from).replace(/^\.\.$/, '.')) : target)
  })
}

const copyBytes = (process: Process, from: string, to: string): Promise<void> =>
  process.withFile(from === '-' ? './-' : from, 'read', async source => {
    const target = await withErrorContext(`can't create '${to}'`, process.open(to, 'write'))
    await copyStream(process, source, target).finally(() => target.release())
  })

/** Returns whether `-n` or `-u` prevents overwriting the existing file. */
const shouldSkip = (options: ParsedOptions, source: FileStat, existing: FileStat | undefined): boolean =>
  existing !== undefined &&
  !source.isDirectory &&
  (options.has('n') || (options.has('u') && existing.mtime >= source.mtime))

function preservedAttributes(options: ParsedOptions): ReadonlySet<string> {
  const listOf = (text: string): string[] =>
    text === '' || text === 'all' ? ['mode', 'ownership', 'timestamps'] : text.split(',')
  const attributes = new Set([...(options.has('a', 'p') ? [''] : []), ...options.values('preserve')].flatMap(listOf))
  for (const name of options.values('no-preserve').flatMap(listOf)) attributes.delete(name)
  const unrecognized = [...attributes].find(name => !listOf('').includes(name))
  if (unrecognized !== undefined) throw unsupported(`--preserve=${unrecognized}`)
  return attributes
}

async function copyTree(process: Process, options: ParsedOptions, from: string, to: string): Promise<number> {
  const isRecursive = options.has('r', 'a')
  const attributes = preservedAttributes(options)
  const linkMode = options.last('L', 'H', 'P', 'a') ?? (isRecursive ? 'P' : 'H')
  const rootStat = await process.stat(from)
  if (rootStat?.isDirectory && !isRecursive && linkMode !== 'P')
    return process.printError(`omitting directory '${from}'`).then(() => 1)
  if (rootStat?.isDirectory && (await isWithin(process, to, from)))
    return process.printError(`can't copy '${from}' into itself`).then(() => 1)
  const isNewBySource = new Map<string, boolean>() // Maps each source path to whether its target was newly created.
  const targetOf = ({ path, depth }: WalkEntry): string =>
    depth === 0 ? to : joinPath(to, path.slice(from.length).replace(/^\//, ''))
  let code = 0
  const before = async (entry: WalkEntry): Promise<boolean> => {
    try {
      const isNew = await copyEntry(process, options, entry, targetOf(entry))
      if (isNew !== undefined) isNewBySource.set(entry.path, isNew)
      return true
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error
      code = await process.reportError(error)
      return false
    }
  }
  const after = async (entry: WalkEntry): Promise<void> => {
    const { stat } = entry
    const [isNew, path] = [isNewBySource.get(entry.path), process.path(targetOf(entry))]
    if (!isNewBySource.delete(entry.path)) return
    // If the user is not allowed to change the owner, the error is silently ignored.
    if (attributes.has('ownership')) await process.fs.chown(path, stat, false).catch(() => undefined)
    if (stat.isSymbolicLink) return
    const ignoresMode = options.values('no-preserve').some(list => /mode|all/.test(list))
    if (attributes.has('mode')) await process.fs.chmod(path, stat.mode)
    else if (isNew && !ignoresMode)
      await process.fs.chmod(path, (stat.mode & 0o777 & ~process.umask) | ((await process.fs.stat(path)).mode & 0o2000))
    if (attributes.has('timestamps')) await process.fs.utimes(path, stat.mtime, stat.mtime)
  }
  const followLinks = linkMode === 'L' ? 'all' : linkMode === 'H' ? 'named' : 'none'
  return (await walk(process, from, { followLinks, before, after })) | code
}

async function isWithin(process: Process, inner: string, outer: string): Promise<boolean> {
  const real = (path: string): Promise<string> => process.fs.realpath(process.path(path))
  const realInner = await real(inner).catch(() => real(dirName(inner)).catch(() => ''))
  return joinPath(realInner, '').startsWith(joinPath(await real(outer), ''))
}

/** Copies one entry. Returns whether the target was newly created, or undefined if it was skipped. */
async function copyEntry(
  process: Process,
  options: ParsedOptions,
  { path, stat }: WalkEntry,
  to: string
): Promise<boolean | undefined> {
  const create = <T>(work: Promise<T>): Promise<T> => withErrorContext(`can't create '${to}'`, work)
  const [existing, existingLstat] = [await process.stat(to), await process.stat(to, false)]
  const follows = options.last('L', 'H', 'P', 'a') ?? (options.has('r') ? 'P' : 'H')
  if (stat.isSymbolicLink && (follows === 'L' || !options.has('r', 'a', 'P'))) throw systemError('ENOENT')
  if (shouldSkip(options, stat, existing)) return undefined
  if (existing !== undefined && existing.identity === stat.identity)
    throw new ProgramError(`'${path}' and '${to}' are the same file`)
  if (existingLstat !== undefined && (stat.isDirectory ? existing?.isDirectory !== true : existingLstat.isDirectory))
    throw new ProgramError(`can't overwrite '${to}' with '${path}'`)
  const isNode = stat.isSymbolicLink || (stat.special !== undefined && options.has('r', 'a'))
  const isUnwritable = options.has('f') && existing !== undefined && !process.fs.canAccess(process.path(to), 2)
  const isReplaced =
    existingLstat !== undefined && !stat.isDirectory && (isNode || isUnwritable || options.has('remove-destination'))
  if (isReplaced) await create(process.fs.rm(process.path(to)))
  if (stat.isDirectory) await (existing === undefined ? create(process.fs.mkdir(process.path(to))) : undefined)
  else if (stat.isSymbolicLink)
    await create(process.fs.symlink(await process.fs.readlink(process.path(path)), process.path(to)))
  else if (isNode && stat.special !== undefined) await create(process.fs.mknod(process.path(to), stat.special))
  else await copyBytes(process, path, to)
  if (options.has('v') && !(stat.isDirectory && existing !== undefined)) await process.print(`'${path}' -> '${to}'\n`)
  return (existing === undefined || isReplaced) && (await process.stat(to, false)) !== undefined
}

const targetOptions = 't|target-directory= T|no-target-directory v|verbose'
const cpOptions =
  `${targetOptions} r|R|recursive a|archive p preserve? no-preserve= f|force n|no-clobber u|update ` +
  'L|dereference H P|d|no-dereference remove-destination'

const cp: Program = (process, args) => {
  const options = parseOptions(args, cpOptions)
  return forEachSourceAndTarget(process, options, (from, to) => copyTree(process, options, from, to))
}

const mv: Program = (process, args) => {
  const options = parseOptions(args, `${targetOptions} f|force n|no-clobber u|update`)
  return forEachSourceAndTarget(process, options, async (from, to) => {
    const [source, existing] = [await process.fs.lstat(process.path(from)), await process.stat(to, false)]
    if (shouldSkip(options, source, existing)) return 0
    if (existing !== undefined && existing.isDirectory !== source.isDirectory)
      throw systemError(existing.isDirectory ? 'EISDIR' : 'ENOTDIR')
    const treeOf = (path: string): unknown => process.fs.locate(process.path(dirName(path)))?.mount.tree
    if (treeOf(from) === treeOf(to)) await process.fs.mv(process.path(from), process.path(to))
    else {
      if (existing !== undefined) await process.fs.rm(process.path(to))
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
  const owner = {
    ...(user && { uid: await resolveAccountId(process, 'user', user) }),
    ...(group && { gid: await resolveAccountId(process, 'group', group) })
  }
  const finish = async (path: string): Promise<void> => {
    if (options.has('o', 'g')) await process.fs.chown(process.path(path), owner)
    await process.fs.chmod(process.path(path), applyMode(options.value('m') ?? '755', 0, options.has('d'), 0))
  }
  process.umask = 0o022
  if (options.has('d'))
    return forEachOperand(process, options.expectOperands(1), path =>
      makeDirectories(process, path).then(() => finish(path))
    )
  const folder = options.value('t') ?? dirName(options.operands.at(-1) ?? '.')
  if (options.has('D')) await withErrorContext(folder, makeDirectories(process, folder))
  return forEachSourceAndTarget(process, options, async (from, to) => {
    const { mtime, identity } = await process.fs.stat(process.path(from))
    if ((await process.stat(to))?.identity === identity)
      throw new ProgramError(`'${from}' and '${to}' are the same file`)
    await process.fs.rm(process.path(to), { force: true })
    await copyBytes(process, from, to)
    await finish(to)
    if (options.has('p')) await process.fs.utimes(process.path(to), mtime, mtime)
    if (options.has('v')) await process.print(`'${from}' -> '${to}'\n`)
  })
}

// dd ---------------------------------------------------------------------------------------------------------

const ddOperands = new Set([
  'if',
  'of',
  'bs',
  'ibs',
  'obs',
  'count',
  'skip',
  'seek',
  'conv',
  'status',
  'iflag',
  'oflag'
])
const ddFlags =
  /^(conv=(fsync|fdatasync|notrunc)|iflag=(fullblock|direct|nocache)|oflag=(append|direct|d?sync|nocache)|status=(none|noxfer|progress))$/

const dd: Program = async (process, args) => {
  const operands = new Map(args.map(arg => [arg.split('=', 1)[0] as string, arg.slice(arg.indexOf('=') + 1)] as const))
  const flags = ['conv', 'iflag', 'oflag', 'status'].flatMap(name =>
    (operands.get(name)?.split(',') ?? []).map(flag => `${name}=${flag}`)
  )
  const unrecognized =
    args.find(arg => !ddOperands.has(/^(\w+)=/.exec(arg)?.[1] ?? '')) ?? flags.find(flag => !ddFlags.test(flag))
  if (unrecognized !== undefined) throw unsupported(unrecognized)
  const size = (name: string, fallback: number): number =>
    operands.has(name) ? parseSize(operands.get(name) as string) : fallback
  const [block, from, to] = [size('bs', size('ibs', 512)), operands.get('if'), operands.get('of')]
  if (block === 0) throw new ProgramError("invalid number '0'")
  const seek = size('seek', 0) * size('bs', size('obs', 512))
  const open = async (name: string, mode: OpenMode): Promise<Stream> =>
    process.adoptStream(await withErrorContext(`failed to open '${name}'`, process.open(name, mode)))
  const source = from === undefined ? process.file(0) : await open(from, 'read')
  const target =
    to === undefined ? process.file(1) : await open(to, flags.includes('oflag=append') ? 'append' : 'update')
  if (target instanceof FileStream) {
    if (to !== undefined && !flags.includes('conv=notrunc'))
      await withErrorContext(to, process.fs.truncate(process.path(to), seek))
    target.position += seek
  } else if (seek > 0 && to !== '/dev/null') throw new ProgramError('cannot seek: Illegal seek')
  if (source instanceof FileStream) source.position += size('skip', 0) * block
  else await transfer(process, source, undefined, size('skip', 0) * block)
  const { bytes, writeError } = await transfer(process, source, target, size('count', Number.POSITIVE_INFINITY) * block)
  if (writeError !== undefined) await process.printError(`error writing '${to ?? 'standard output'}': ${writeError}`)
  else if (target instanceof FileStream && flags.some(flag => /sync$/.test(flag)))
    await withErrorContext(`fsync failed for '${to}'`, process.wait(target.sync()))
  const records = `${Math.floor(bytes / block)}+${bytes % block === 0 ? 0 : 1}`
  if (!flags.includes('status=none')) await process.warn(`${records} records in\n${records} records out\n`)
  return writeError === undefined ? 0 : 1
}

/** Copies up to `bytesMax` bytes. Without a target, the bytes are discarded. */
async function transfer(
  process: Process,
  source: Stream,
  target: Stream | undefined,
  bytesMax: number
): Promise<{ bytes: number; writeError?: string }> {
  let bytes = 0
  while (bytes < bytesMax) {
    const chunk = await process.read(source)
    if (chunk === undefined) break
    const taken = chunk.slice(0, bytesMax - bytes)
    source.unread(chunk.slice(taken.length))
    try {
      if (target !== undefined) await process.write(target, taken)
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error
      return { bytes, writeError: error.message.replace('write error: ', '') }
    }
    bytes += taken.length
  }
  return { bytes }
}

export const copyingPrograms: Readonly<Record<string, Program>> = { cp, mv, install, dd }
