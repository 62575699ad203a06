// Finds the folder for files that kabuki can create again, also for a user whose home is missing or read-only.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { isWindows } from './operating-system.js'
import { ignoreFolder } from './state-folders.js'

/** Returns undefined for a user who has neither HOME nor an entry in the password database, as in many containers. */
export function homeFolder(env: NodeJS.ProcessEnv = process.env): string | undefined {
  try {
    return (!isWindows && env.HOME) || os.homedir() || undefined
  } catch {
    return undefined
  }
}

/** Returns kabuki's cache folder, which may not exist yet. If XDG_CACHE_HOME names a folder, there is no fallback. */
export function cacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  const { XDG_CACHE_HOME = '', LOCALAPPDATA } = env
  if (path.isAbsolute(XDG_CACHE_HOME)) return path.join(XDG_CACHE_HOME, 'kabuki')
  const [base, below] = isWindows ? [LOCALAPPDATA, 'kabuki/cache'] : [homeFolder(env), '.cache/kabuki']
  if (!base || !fs.existsSync(base)) return temporaryCacheFolder()
  const folder = path.resolve(base, below)
  return canCreateFilesIn(folder) ? folder : temporaryCacheFolder()
}

/** Creates the cache folder, and returns it. In CI, it is often within the project. */
export function makeCacheFolder(): string {
  const folder = cacheFolder()
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
  ignoreFolder(folder)
  return folder
}

function canCreateFilesIn(folder: string): boolean {
  try {
    fs.accessSync(folder, fs.constants.W_OK)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' && canCreateFilesIn(path.dirname(folder))
  }
}

/**
 * The name is fixed, so that later commands find the files. The cache holds programs, so nobody else may have access.
 */
function temporaryCacheFolder(): string {
  const folder = path.join(os.tmpdir(), `kabuki-cache-${isWindows ? '0' : hostUserId()}`)
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
  const stats = fs.lstatSync(folder)
  // On Windows, each user has a temporary directory of their own.
  if (isWindows || (stats.isDirectory() && stats.uid === process.getuid?.() && (stats.mode & 0o77) === 0)) return folder
  throw new Error(
    `your home directory is not writable, and ${folder} is not private: set XDG_CACHE_HOME to a folder of your own`
  )
}

/** With real containers, kabuki is root in a user namespace, and must still find the folder of the user outside. */
function hostUserId(): string {
  const uid = String(process.getuid?.())
  const mapFile = '/proc/self/uid_map'
  return (
    (uid === '0' && fs.existsSync(mapFile) && /^ *0 +(\d+) +1$/m.exec(fs.readFileSync(mapFile, 'latin1'))?.[1]) || uid
  )
}
