// Implements cd, pwd and bash's directory stack. `..` is resolved without following symlinks, unless `-P` is given.

import { posix } from 'node:path'
import { toByteString } from '../system/byte-strings.js'
import { ProgramError, strerror, systemError } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import type { Interpreter } from './interpreter.js'

const directoriesMax = 1024

export async function cd(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ L P')
  const [operand] = options.operands
  if (options.operands.length > 1 && shell.dialect === 'bash') throw new ProgramError('too many arguments')
  const target =
    operand === undefined ? shell.variables.get('HOME') : operand === '-' ? shell.variables.get('OLDPWD') : operand
  if (target === undefined) throw new ProgramError(`${operand === undefined ? 'HOME' : 'OLDPWD'} not set`)
  await changeDirectory(shell, target, options.last('L', 'P') === 'P')
  if (operand === '-') await pwd(shell, [])
}

async function changeDirectory(shell: Interpreter, target: string, isPhysical = false): Promise<void> {
  const { process, variables } = shell
  const logical = posix.resolve(process.cwd, target)
  try {
    const path = process.path(isPhysical ? target : logical)
    if (!(await process.fs.stat(path)).isDirectory) throw systemError('ENOTDIR')
    if (!process.fs.canAccess(path, 1)) throw systemError('EACCES')
    variables.set('OLDPWD', process.cwd)
    variables.declare('OLDPWD').flags = 'x'
    process.cwd = isPhysical ? toByteString(await process.fs.realpath(path)) : logical
    variables.set('PWD', process.cwd)
  } catch (error) {
    throw shell.dialect === 'bash'
      ? new ProgramError(`${target}: ${strerror(error)}`)
      : new ProgramError(`can't cd to ${target}: ${strerror(error)}`, 2)
  }
}

export async function pwd({ process }: Interpreter, args: readonly string[]): Promise<void> {
  const isPhysical = parseOptions(args, 'L P').last('L', 'P') === 'P'
  await process.print(`${isPhysical ? toByteString(await process.fs.realpath(process.path('.'))) : process.cwd}\n`)
}

export async function pushd(shell: Interpreter, args: readonly string[]): Promise<void> {
  const [target] = parseOptions(args, '').expectOperands(1, 1)
  if (shell.directoryStack.length >= directoriesMax) throw new ProgramError('directory stack is full')
  const previous = shell.process.cwd
  await changeDirectory(shell, target)
  shell.directoryStack = [previous, ...shell.directoryStack]
  await dirs(shell, [])
}

export async function popd(shell: Interpreter, args: readonly string[]): Promise<void> {
  parseOptions(args, '').expectOperands(0, 0)
  const [target, ...rest] = shell.directoryStack
  if (target === undefined) throw new ProgramError('directory stack empty')
  await changeDirectory(shell, target)
  shell.directoryStack = rest
  await dirs(shell, [])
}

export async function dirs(shell: Interpreter, args: readonly string[]): Promise<void> {
  parseOptions(args, '').expectOperands(0, 0)
  await shell.process.print(
    `${[shell.process.cwd, ...shell.directoryStack].map(path => withTilde(shell, path)).join(' ')}\n`
  )
}

export function withTilde({ variables }: Interpreter, path: string): string {
  const home = variables.get('HOME') ?? '/'
  return home !== '/' && `${path}/`.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path
}
