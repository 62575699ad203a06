// Implements chmod, chown and chgrp, and looks up user and group names.

import type { FileStat } from '../../../../filesystem/index.js'
import { ProgramError } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { type WalkEntry, walkAll } from './walk.js'

const classes: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o1007, a: 0o7777 }
const permissions: Readonly<Record<string, number>> = { r: 0o444, w: 0o222, x: 0o111, s: 0o6000, t: 0o1000 }

/** Applies a mode such as `755` or `u+x,go-w` to an existing mode, and returns the result. */
export function applyMode(text: string, oldMode: number, isDirectory: boolean, umask: number): number {
  if (/^0*[0-7]{1,4}$/.test(text))
    return Number.parseInt(text, 8) | (isDirectory && text.length < 5 ? oldMode & 0o6000 : 0)
  let mode = oldMode & 0o7777
  for (const clause of text.split(',')) {
    const [, who, actions] = /^([ugoa]*)((?:[-+=](?:[ugo]|[rwxXst]*))+)$/.exec(clause) ?? []
    if (who === undefined || actions === undefined) throw new ProgramError(`invalid mode '${text}'`)
    const mask = [...who].reduce((all, letter) => all | (classes[letter] ?? 0), 0)
    for (const [, sign, letters = ''] of actions.matchAll(/([-+=])(\w*)/g)) {
      const bitsOf = (letter: string): number => {
        if (letter === 'X') return isDirectory || (mode & 0o111) !== 0 ? 0o111 : 0
        return permissions[letter] ?? ((mode >> (3 * 'ogu'.indexOf(letter))) & 7) * 0o111
      }
      const bits = [...letters].reduce((all, letter) => all | bitsOf(letter), 0) & (mask || ~umask)
      const replaced = (mask || 0o7777) & (isDirectory ? ~0o6000 : ~0)
      mode = sign === '+' ? mode | bits : sign === '-' ? mode & ~bits : (mode & ~replaced) | bits
    }
  }
  return mode
}

const specialLetters = { 'block device': 'b', 'character device': 'c', pipe: 'p', socket: 's' } as const

/** Returns the letter for a file's type, as used by `find -type`. */
export const typeLetter = ({ special, isDirectory, isSymbolicLink }: FileStat): string =>
  special !== undefined ? specialLetters[special] : isDirectory ? 'd' : isSymbolicLink ? 'l' : 'f'

/** Formats a mode as ls does, such as `-rwxr-sr-t`. */
export function formatMode(stat: FileStat): string {
  const bits = [...'rwxrwxrwx'].map((letter, at) => {
    const isSet = ((stat.mode >> (8 - at)) & 1) !== 0
    const special =
      at % 3 === 2 && (stat.mode & (0o4000 >> ((at - 2) / 3))) !== 0 ? 'sst'.charAt((at - 2) / 3) : undefined
    return isSet ? (special ?? letter) : (special?.toUpperCase() ?? '-')
  })
  return typeLetter(stat).replace('f', '-') + bits.join('')
}

/** Returns the entries of /etc/passwd or /etc/group, split into fields. */
export async function readAccounts(process: Process, kind: 'user' | 'group'): Promise<readonly (readonly string[])[]> {
  const text = await readFile(process, kind === 'user' ? '/etc/passwd' : '/etc/group').catch(() => '')
  return text.split('\n').flatMap(line => (line === '' ? [] : [line.split(':')]))
}

export async function readAccountNames(process: Process, kind: 'user' | 'group'): Promise<ReadonlyMap<number, string>> {
  return new Map((await readAccounts(process, kind)).map(([name = '', , id]) => [Number(id), name] as const).reverse())
}

export async function resolveAccountId(process: Process, kind: 'user' | 'group', name: string): Promise<number> {
  const id = /^\d+$/.test(name)
    ? name
    : (await readAccounts(process, kind)).find(([accountName]) => accountName === name)?.[2]
  if (id === undefined) throw new ProgramError(`unknown ${kind} ${name}`)
  return Number(id)
}

const chmod: Program = async (process, args) => {
  const first = args.findIndex(arg => /^-[rwxXst]/.test(arg))
  const options = parseOptions(first < 0 ? args : args.toSpliced(first, 0, '--'), 'R|recursive v|verbose')
  const [mode, ...paths] = options.expectOperands(2)
  const before = async ({ path, stat }: WalkEntry): Promise<boolean> => {
    if (stat.isSymbolicLink) return false
    const next = applyMode(mode, stat.mode, stat.isDirectory, process.umask)
    await process.fs.chmod(process.path(path), next)
    if (options.has('v')) await process.print(`mode of '${path}' changed to ${next.toString(8).padStart(4, '0')}\n`)
    return options.has('R')
  }
  return walkAll(process, paths, { followLinks: 'named', before })
}

const createChownProgram =
  (attribute: 'owner' | 'group'): Program =>
  async (process, args) => {
    const options = parseOptions(args, 'R|recursive v|verbose h|no-dereference L H P')
    const [ownerSpec, ...paths] = options.expectOperands(2)
    const [user = '', group] = attribute === 'group' ? ['', ownerSpec] : ownerSpec.split(/[:.]/)
    const loginGroup = async (): Promise<string> =>
      (await readAccounts(process, 'user')).find(([name]) => name === user)?.[3] ?? ''
    const groupName = group === '' ? await loginGroup() : (group ?? '')
    const owner = {
      ...(user !== '' && { uid: await resolveAccountId(process, 'user', user) }),
      ...(groupName !== '' && { gid: await resolveAccountId(process, 'group', groupName) })
    }
    const before = async ({ path }: WalkEntry): Promise<boolean> => {
      await process.fs.chown(process.path(path), owner, followLinks !== 'none' && !options.has('h'))
      if (options.has('v')) await process.print(`changed ownership of '${path}' to ${ownerSpec}\n`)
      return options.has('R')
    }
    const followLinks = options.has('L') ? 'all' : options.has('H') || !options.has('R', 'h') ? 'named' : 'none'
    return walkAll(process, paths, { followLinks, before })
  }

export const permissionPrograms: Readonly<Record<string, Program>> = {
  chmod,
  chown: createChownProgram('owner'),
  chgrp: createChownProgram('group')
}
