// Formats commands for the shell in which the user started kabuki.

import { quote } from 'shlex'

export type Shell = 'posix' | 'powershell' | 'cmd'

/**
 * On Windows, PROMPT alone does not indicate cmd.exe, because npx always goes through it. But Git Bash sets MSYSTEM,
 * and PowerShell adds a folder of the user to PSModulePath.
 */
export function detectShell(env: NodeJS.ProcessEnv = process.env, platform = process.platform): Shell {
  if (platform !== 'win32') return env.SHELL?.endsWith('/pwsh') === true ? 'powershell' : 'posix'
  if (env.MSYSTEM) return 'posix'
  const isUserFolder = (folder: string): boolean =>
    /PowerShell\\Modules\\?$/i.test(folder) && !/\\Program Files/i.test(folder)
  return env.PROMPT === undefined || env.PSModulePath?.split(';').some(isUserFolder) === true ? 'powershell' : 'cmd'
}

/** PowerShell also takes typographic quotes for quotes. */
const powerShellString = (text: string): string => `'${text.replace(/['‘-‛]/g, '$&$&')}'`

/** Quotes text, if needed, so that the shell reads it as a single argument. */
export function quoteForShell(text: string, shell = detectShell()): string {
  if (shell === 'posix') return quote(text)
  if (/^[\w+=:./\\-]+$/.test(text)) return text
  return shell === 'powershell'
    ? powerShellString(text)
    : `"${text.replace(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""')}"`
}

export function setVariableCommand(name: string, value: string, shell = detectShell()): string {
  if (shell === 'posix') return `export ${name}=${quoteForShell(value, shell)}`
  return shell === 'powershell' ? `$env:${name} = ${powerShellString(value)}` : `set "${name}=${value}"`
}

/** Returns one line that runs a command with a variable. */
export const commandWithVariable = (name: string, value: string, command: string, shell = detectShell()): string =>
  shell === 'posix'
    ? `${name}=${quoteForShell(value, shell)} ${command}`
    : `${setVariableCommand(name, value, shell)}${shell === 'cmd' ? ' &&' : ';'} ${command}`
