// Implements cd, pwd and bash's directory stack. `..` is resolved without following symlinks, unless `-P` is given.

import { posix } from 'node:path'
import { encoded } from '../system/bytes.js'
import { Failure, reasonOf, systemError } from '../system/failures.js'
import { parseOptions } from '../system/options.js'
import type { Interpreter } from './interpreter.js'

const directoriesMax = 1024

export async function cd(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ L P')
  const [given] = options.operands
  if (options.operands.length > 1 && shell.dialect === 'bash') throw new Failure('too many arguments')
  const wanted = given === undefined ? shell.variables.get('HOME') : given === '-' ? shell.variables.get('OLDPWD') : given
  if (wanted === undefined) throw new Failure(`${given === undefined ? 'HOME' : 'OLDPWD'} not set`)
  await change(shell, wanted, options.last('L', 'P') === 'P')
  if (given === '-') await pwd(shell, [])
}

async function change(shell: Interpreter, wanted: string, isPhysical = false): Promise<void> {
  const { process, variables } = shell
  const logical = posix.resolve(process.cwd, wanted)
  try {
    const path = process.path(isPhysical ? wanted : logical)
    if (!(await process.fs.stat(path)).isDirectory) throw systemError('ENOTDIR')
    if (!process.fs.allows(path, 1)) throw systemError('EACCES')
    variables.set('OLDPWD', process.cwd)
    variables.declare('OLDPWD').flags = 'x'
    process.cwd = isPhysical ? encoded(await process.fs.realpath(path)) : logical
    variables.set('PWD', process.cwd)
  } catch (error) {
    throw shell.dialect === 'bash'
      ? new Failure(`${wanted}: ${reasonOf(error)}`)
      : new Failure(`can't cd to ${wanted}: ${reasonOf(error)}`, 2)
  }
}

export async function pwd({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const isPhysical = parseOptions(args, 'L P').last('L', 'P') === 'P'
  await process.print(`${isPhysical ? encoded(await process.fs.realpath(process.path('.'))) : process.cwd}\n`)
}

export async function pushd(shell: Interpreter, args: readonly string[]): Promise<void> {
  const [wanted] = parseOptions(args, '').expect(1, 1)
  if (shell.directories.length >= directoriesMax) throw new Failure('directory stack is full')
  const before = shell.process.cwd
  await change(shell, wanted)
  shell.directories = [before, ...shell.directories]
  await dirs(shell, [])
}

export async function popd(shell: Interpreter, args: readonly string[]): Promise<void> {
  parseOptions(args, '').expect(0, 0)
  const [wanted, ...rest] = shell.directories
  if (wanted === undefined) throw new Failure('directory stack empty')
  await change(shell, wanted)
  shell.directories = rest
  await dirs(shell, [])
}

export async function dirs(shell: Interpreter, args: readonly string[]): Promise<void> {
  parseOptions(args, '').expect(0, 0)
  await shell.process.print(`${[shell.process.cwd, ...shell.directories].map(path => withTilde(shell, path)).join(' ')}\n`)
}

export function withTilde({ variables }: Interpreter, path: string): string {
  const home = variables.get('HOME') ?? '/'
  return home !== '/' && `${path}/`.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path
}
