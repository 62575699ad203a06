// Programs that create, resolve and remove files, such as mkdir, rm, touch, ln, readlink, realpath, mktemp, truncate
// and sync.

import { randomBytes } from 'node:crypto'
import { posix } from 'node:path'
import { baseName, fromByteString, toByteString } from '../../system/byte-strings.js'
import { errorCodeOf, ProgramError, systemError, withErrorContext } from '../../system/errors.js'
import { parseOptions, parseSize } from '../../system/getopt-parser.js'
import { forEachOperand } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { parseTime } from '../date.js'
import { applyMode } from './permissions.js'
import { joinPath, walk } from './walk.js'

const linksMax = 40

export const dirName = (path: string): string =>
  /^\/+[^/]*\/*$/.test(path) ? '/' : (/^(.*[^/])\/+[^/]+\/*$/s.exec(path)?.[1] ?? '.')

/** Creates a directory and its missing parents. Returns the directories that were created. */
export async function makeDirectories(process: Process, path: string): Promise<string[]> {
  const created: string[] = []
  for (const { index, 0: name } of path.matchAll(/[^/]+/g)) {
    const folder = path.slice(0, index + name.length)
    const found = await process.stat(folder)
    if (found?.isDirectory) continue
    if (found !== undefined && index + name.length < path.length) throw systemError('ENOTDIR')
    await process.fs.mkdir(process.path(folder))
    created.push(folder)
  }
  if (path === '') throw systemError('ENOENT')
  return created
}

const mkdir: Program = (process, args) => {
  const options = parseOptions(args, 'p|parents m|mode= v|verbose')
  const mode = options.value('m')
  const make = async (path: string): Promise<void> => {
    const created = options.has('p')
      ? await makeDirectories(process, path)
      : await process.fs.mkdir(process.path(path)).then(() => [path])
    if (mode !== undefined && created.length > 0)
      await process.fs.chmod(process.path(path), applyMode(mode, 0o777, true, process.umask))
    if (options.has('v'))
      for (const directory of created) await process.print(`mkdir: created directory '${directory}'\n`)
  }
  return forEachOperand(process, options.expectOperands(1), make, path => `can't create directory '${path}'`)
}

const rmdir: Program = (process, args) => {
  const options = parseOptions(args, 'p|parents ignore-fail-on-non-empty')
  const remove = async (path: string): Promise<void> => {
    if (!(await process.fs.lstat(process.path(path))).isDirectory) throw systemError('ENOTDIR')
    if (options.has('ignore-fail-on-non-empty') && (await process.list(path)).length > 0) return
    await process.fs.rm(process.path(path))
    if (options.has('p') && !['.', '/'].includes(dirName(path))) await remove(dirName(path))
  }
  return forEachOperand(process, options.expectOperands(1), remove, path => `'${path}'`)
}

const rm: Program = (process, args) => {
  const options = parseOptions(args, 'r|R|recursive f|force v|verbose d|dir preserve-root')
  const after = async ({ path }: { readonly path: string }): Promise<void> => {
    await process.fs.rm(process.path(path))
    if (options.has('v')) await process.print(`removed '${path}'\n`)
  }
  const remove = async (path: string): Promise<unknown> => {
    const lookUp = async () => process.fs.lstat(process.path(path))
    const found = await lookUp().catch(error =>
      options.has('f') && /^ENO(ENT|TDIR)$/.test(errorCodeOf(error) ?? '') ? undefined : Promise.reject(error)
    )
    if (found === undefined) return 0
    if (/^(\.\.?|\/)$/.test(baseName(path))) return process.printError(`refusing to remove '${path}'`).then(() => 1)
    if (found.isDirectory && !options.has('r', 'd')) throw systemError('EISDIR')
    return found.isDirectory && options.has('r') ? walk(process, path, { after }) : after({ path })
  }
  return forEachOperand(
    process,
    options.expectOperands(options.has('f') ? 0 : 1),
    remove,
    path => `can't remove '${path}'`
  )
}

const touch: Program = async (process, args) => {
  const options = parseOptions(args, 'c|no-create m d|date= t= r|reference=')
  const [dateText, stamp, referenceFile] = [options.value('d'), options.value('t'), options.value('r')]
  const iso = stamp?.replace(
    /^(\d{8})(\d\d)(\d\d)(?:\.(\d\d))?$/,
    (_, day, hours, minutes, seconds = '00') => `${day} ${hours}:${minutes}:${seconds}`
  )
  const baseMs =
    referenceFile === undefined
      ? process.host.clusterMs()
      : (await withErrorContext(referenceFile, process.fs.stat(process.path(referenceFile)))).mtime.getTime()
  const time = new Date(parseTime(dateText ?? iso ?? 'now', baseMs, process.env.get('TZ')))
  return forEachOperand(process, options.expectOperands(1), async name => {
    const exists = (await process.stat(name)) !== undefined
    if (!exists && options.has('c')) return
    if (!exists) await process.fs.appendFile(process.path(name), '')
    if (options.has('d', 't', 'r')) await process.fs.utimes(process.path(name), time, time)
    else if (exists) await process.fs.touch(process.path(name))
  })
}

const ln: Program = async (process, args) => {
  const options = parseOptions(
    args,
    's|symbolic f|force n|no-dereference T|no-target-directory v|verbose r|relative t|target-directory='
  )
  const sources = [...options.expectOperands(1)]
  const target = options.value('t') ?? (sources.length === 1 ? '.' : (sources.pop() as string))
  const isTargetDirectory = !options.has('T') && (await process.stat(target, !options.has('n')))?.isDirectory === true
  if (!isTargetDirectory && sources.length > 1) throw new ProgramError(`target '${target}' is not a directory`)
  const nameOf = (source: string): string => (isTargetDirectory ? joinPath(target, baseName(source)) : target)
  const link = async (source: string): Promise<void> => {
    const name = nameOf(source)
    process.path(source) // This throws if the source is not a valid path.
    const existing = await process.stat(name, false)
    if (options.has('f') && existing !== undefined && !existing.isDirectory) await process.fs.rm(process.path(name))
    const to = options.has('r')
      ? posix.relative(await canonicalize(process, dirName(name)), await canonicalize(process, source))
      : source
    await (options.has('s')
      ? process.fs.symlink(fromByteString(to), process.path(name))
      : process.fs.link(process.path(source), process.path(name)))
    if (options.has('v')) await process.print(`'${name}' ${options.has('s') ? '->' : '=>'} '${to}'\n`)
  }
  return forEachOperand(process, sources, link, nameOf)
}

/** Resolves all symlinks in a path. `allowMissing` specifies which of its segments need not exist. */
async function canonicalize(
  process: Process,
  path: string,
  allowMissing: 'none' | 'last' | 'all' = 'all',
  links = 0
): Promise<string> {
  try {
    return toByteString(await process.fs.realpath(process.path(path)))
  } catch (error) {
    if (errorCodeOf(error) !== 'ENOENT' || allowMissing === 'none' || path === '' || path === '.' || links > linksMax)
      throw error
    const folder = await canonicalize(process, dirName(path), allowMissing === 'all' ? 'all' : 'none', links)
    if (!(await process.stat(path, false))?.isSymbolicLink) return posix.join(folder, baseName(path))
    return canonicalize(
      process,
      posix.resolve(folder, toByteString(await process.fs.readlink(process.path(path)))),
      allowMissing,
      links + 1
    )
  }
}

const readlink: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'f|canonicalize e|canonicalize-existing m|canonicalize-missing n|no-newline q|quiet|s'
  )
  const allowMissing = ({ f: 'last', e: 'none', m: 'all' } as const)[options.last('f', 'e', 'm') as 'f' | 'e' | 'm']
  let code = 0
  for (const path of options.expectOperands(1)) {
    const read = async (): Promise<string> =>
      allowMissing
        ? canonicalize(process, path, allowMissing)
        : toByteString(await process.fs.readlink(process.path(path)))
    const found = await read().catch(() => undefined)
    if (found === undefined) code = 1
    else await process.print(options.has('n') ? found : `${found}\n`)
  }
  return code
}

const realpath: Program = (process, args) => {
  const options = parseOptions(args, 'e|canonicalize-existing m|canonicalize-missing s|strip|no-symlinks relative-to=')
  const allowMissing = options.has('e') ? 'none' : options.has('m') ? 'all' : 'last'
  const from = options.value('relative-to')
  return forEachOperand(process, options.expectOperands(1), async path => {
    const found = options.has('s') ? posix.resolve(process.cwd, path) : await canonicalize(process, path, allowMissing)
    await process.print(
      `${from === undefined ? found : posix.relative(await canonicalize(process, from), found) || '.'}\n`
    )
  })
}

const basename: Program = async (process, args) => {
  const options = parseOptions(args, '+ a|multiple s|suffix=')
  const isMany = options.has('a', 's')
  const operands = options.expectOperands(1, isMany ? undefined : 2)
  const suffix = (isMany ? options.value('s') : operands[1]) ?? ''
  for (const name of (isMany ? operands : [operands[0]]).map(baseName))
    await process.print(
      `${name !== suffix && name.endsWith(suffix) ? name.slice(0, name.length - suffix.length) : name}\n`
    )
}

const mktemp: Program = async (process, args) => {
  const options = parseOptions(args, 'd|directory u|dry-run t p= tmpdir? suffix=')
  const [operand] = options.expectOperands(0, 1) as readonly string[]
  const template = (operand ?? 'tmp.XXXXXXXXXX') + (options.value('suffix') ?? '')
  if (!/XXX[^X/]*$/.test(template)) throw new ProgramError(`too few X's in template '${template}'`)
  const randomLetters = (xs: string): string =>
    randomBytes(xs.length * 2)
      .toString('base64')
      .replace(/\W/g, 'k')
      .slice(0, xs.length)
  const name = template.replace(/X+(?=[^X]*$)/, randomLetters)
  const folder = options.value('p') || options.value('tmpdir') || process.env.get('TMPDIR') || '/tmp'
  const path = operand === undefined || options.has('t', 'p', 'tmpdir') ? joinPath(folder, name) : name
  process.umask = 0o077
  if (!options.has('u'))
    await withErrorContext(
      path,
      options.has('d') ? process.fs.mkdir(process.path(path)) : process.fs.writeFile(process.path(path), '')
    )
  await process.print(`${path}\n`)
}

/** Implements `truncate -s SIZE` and `fallocate -l SIZE`. fallocate never shrinks a file. */
const createResizeProgram =
  (optionSpec: string, mayShrink: boolean): Program =>
  (process, args) => {
    const options = parseOptions(args, optionSpec)
    const [, sign, text] = /^([-+]?)(.+)$/.exec(options.value(optionSpec.charAt(0)) ?? '') ?? []
    if (text === undefined) throw new ProgramError(`option -${optionSpec.charAt(0)} is needed`)
    return forEachOperand(process, options.expectOperands(1), async name => {
      if (options.has('c') && (await process.stat(name)) === undefined) return
      await process.fs.appendFile(process.path(name), '')
      const { size } = await process.fs.stat(process.path(name))
      const newSize = sign === '' ? parseSize(text) : size + (sign === '+' ? 1 : -1) * parseSize(text)
      await process.fs.truncate(process.path(name), Math.max(newSize, mayShrink ? 0 : size))
    })
  }

const sync: Program = async (process, args) => {
  const { operands } = parseOptions(args, 'd|data f|file-system')
  if (operands.length === 0) return withErrorContext('error syncing', process.wait(process.fs.sync()))
  return forEachOperand(process, operands, name => process.wait(process.fs.sync(process.path(name))))
}

const nodeKinds = { b: 'block device', c: 'character device', u: 'character device', p: 'pipe' } as const

async function makeNode(
  process: Process,
  name: string,
  letter: keyof typeof nodeKinds,
  mode: string | undefined
): Promise<void> {
  await process.fs.mknod(process.path(name), nodeKinds[letter], letter === 'b' ? 0 : undefined)
  if (mode !== undefined) await process.fs.chmod(process.path(name), applyMode(mode, 0o666, false, process.umask))
}

/** Creates a named pipe, or a device file that is not backed by any device. */
const mknod: Program = (process, args) => {
  const options = parseOptions(args, 'm|mode=')
  const [name, letter = ''] = options.expectOperands(2, 4)
  if (!/^[bcup]$/.test(letter)) throw new ProgramError(`invalid device type '${letter}'`)
  if (letter !== 'p' && options.operands.length < 4)
    throw new ProgramError('special files require major and minor device numbers')
  return withErrorContext(name, makeNode(process, name, letter as keyof typeof nodeKinds, options.value('m')))
}

const blockdev: Program = (process, args) => {
  const options = parseOptions(args, 'getsize64 getsz getsize getss getbsz getro')
  return forEachOperand(process, options.expectOperands(1), async name => {
    const { deviceBytes } = await process.fs.stat(process.path(name))
    if (deviceBytes === undefined) throw new ProgramError(`${name}: Inappropriate ioctl for device`)
    const values: Readonly<Record<string, number>> = { getsize64: deviceBytes, getss: 512, getbsz: 4096, getro: 0 }
    for (const [option] of options.entries) await process.print(`${values[option] ?? Math.floor(deviceBytes / 512)}\n`)
  })
}

export const filePrograms: Readonly<Record<string, Program>> = {
  ...{ mkdir, rmdir, rm, touch, ln, readlink, realpath, basename, mktemp, sync, mknod, blockdev },
  truncate: createResizeProgram('s|size= c|no-create', true),
  fallocate: createResizeProgram('l|length=', false),
  dirname: (process, args) =>
    forEachOperand(process, parseOptions(args, '').expectOperands(1), path => process.print(`${dirName(path)}\n`)),
  unlink: (process, args) => rm(process, ['--', ...parseOptions(args, '').expectOperands(1, 1)]),
  pwd: async (process, args) => {
    parseOptions(args, 'P')
    await process.print(`${await canonicalize(process, '.')}\n`)
  },
  mkfifo: (process, args) => {
    const options = parseOptions(args, 'm|mode=')
    return forEachOperand(process, options.expectOperands(1), name => makeNode(process, name, 'p', options.value('m')))
  }
}
