// Finds programs as a shell would, and builds the command lines that start them.

import { accessSync, constants, statSync } from 'node:fs'
import * as path from 'node:path'
import { isWindows } from './operating-system.js'

/** The arguments of `spawn`. */
export interface CommandLine {
  readonly file: string
  readonly args: readonly string[]
  readonly windowsVerbatimArguments?: true
}

/** The other extensions in PATHEXT, such as `.js`, would open in an associated application. */
const programExtension = /\.(com|exe|bat|cmd)$/i
const extensionsDefault = '.com;.exe;.bat;.cmd'

/**
 * The full path is needed, because Windows looks in the working directory first, and Git has tools of the same names.
 */
export const windowsTool = (name: string): string =>
  path.win32.join(process.env.SystemRoot ?? 'C:\\Windows', 'System32', name)

/** Whether a program's name includes its folder, so that PATH is not searched. */
export const isProgramPath = (name: string, platform = process.platform): boolean =>
  (platform === 'win32' ? /[\\/]/ : /\//).test(name)

/** Lists the files that a program's name can mean, in the order of preference. */
export function programCandidates(
  name: string,
  env: NodeJS.ProcessEnv,
  cwd: string,
  platform = process.platform
): string[] {
  const { resolve, delimiter } = platform === 'win32' ? path.win32 : path.posix
  const folders = isProgramPath(name, platform) ? ['.'] : (env.PATH ?? '').split(delimiter)
  if (platform !== 'win32') return folders.map(folder => resolve(cwd, folder, name))
  const extensions = ['', ...(env.PATHEXT || extensionsDefault).toLowerCase().split(';')]
  const names = extensions.map(extension => name + extension).filter(file => programExtension.test(file))
  return folders.flatMap(folder =>
    folder === '' ? [] : names.map(file => resolve(cwd, folder.replaceAll('"', ''), file))
  )
}

/** Searches the folders in `PATH` for a program. Returns undefined if there is none. */
export const findExecutable = (name: string, PATH: string, cwd: string): string | undefined =>
  programCandidates(name, { PATH, PATHEXT: process.env.PATHEXT }, cwd).find(isExecutable)

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch (error) {
    // A program from the Microsoft Store, such as Python, can be started but not opened.
    return isWindows && (error as NodeJS.ErrnoException).code === 'EACCES' && /\\WindowsApps\\/i.test(file)
  }
}

export const makeExecutableAdvice = isWindows ? 'give it the extension .exe' : '`chmod +x` it'

/** Runs a script in the system's shell, as npm does. */
export const shellCommandLine = (script: string, platform = process.platform): CommandLine =>
  platform === 'win32'
    ? {
        file: windowsTool('cmd.exe'),
        args: ['/d', '/e:on', '/v:off', '/s', '/c', `"${script}"`],
        windowsVerbatimArguments: true
      }
    : { file: '/bin/sh', args: ['-c', script] }

/** Only cmd.exe can run a batch file, such as `npm.cmd`. Throws if an argument cannot be passed to one. */
export function commandLineOf([file = '', ...args]: readonly string[], platform = process.platform): CommandLine {
  if (platform !== 'win32' || !/\.(bat|cmd)$/i.test(file)) return { file, args }
  if (args.some(arg => /[\r\n]/.test(arg)))
    throw new Error(`${file} is a batch file, whose arguments cannot contain line breaks`)
  return shellCommandLine([file, ...args].map(quoteBatchArg).join(' '), platform)
}

/**
 * Keeps an argument from running commands or reading variables (CVE-2024-27980). A doubled quote leaves cmd.exe inside
 * the quotes. A percent sign has no escape, but an empty substring of a variable after it keeps it from starting a
 * name.
 */
function quoteBatchArg(arg: string): string {
  if (/^[\w@+:./\\-]+$/.test(arg)) return arg
  const escaped = arg.replace(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""')
  return `"${escaped.replaceAll('%', '%%cd:~,%')}"`
}
