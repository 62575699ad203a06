// Finds system executables. `ip` and `nft` are in sbin, which is often not on an ordinary user's PATH.

import { findExecutable } from '../../../runtime/platform/index.js'

const systemFolders = ['/usr/local/sbin', '/usr/sbin', '/sbin', '/usr/bin', '/bin']

/** Appends the system directories to the user's PATH. */
export function withSystemPath(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv & { readonly PATH: string } {
  const userFolders = (env.PATH ?? '').split(':').filter(folder => folder !== '')
  return { ...env, PATH: [...new Set([...userFolders, ...systemFolders])].join(':') }
}

export const findTool = (name: string, env = process.env): string | undefined =>
  findExecutable(name, withSystemPath(env).PATH, '.')
