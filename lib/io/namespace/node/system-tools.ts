// Finds system executables. `ip` and `nft` are in sbin, which is often not on an ordinary user's PATH.

import * as fs from 'node:fs'
import * as path from 'node:path'

const systemFolders = ['/usr/local/sbin', '/usr/sbin', '/sbin', '/usr/bin', '/bin']

/** Appends the system directories to the user's PATH. */
export function withSystemPath(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv & { readonly PATH: string } {
  const userFolders = (env.PATH ?? '').split(':').filter(folder => folder !== '')
  return { ...env, PATH: [...new Set([...userFolders, ...systemFolders])].join(':') }
}

export function findTool(name: string, env = process.env): string | undefined {
  const files = withSystemPath(env)
    .PATH.split(':')
    .map(folder => path.resolve(folder, name))
  return files.find(isExecutable)
}

function isExecutable(file: string): boolean {
  try {
    fs.accessSync(file, fs.constants.X_OK)
    return fs.statSync(file).isFile()
  } catch {
    return false
  }
}
