// Keeps the V8 code caches that kabuki writes at run time. They go to the user's cache folder, so that the installation
// never changes. They only save time, so errors are ignored. build/bundles/code-cache-loader.ts calls these functions.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Script } from 'node:vm'
import { threadId } from 'node:worker_threads'
import { cacheFolder, makeCacheFolder } from './cache-folder.js'
import { isWindows } from './operating-system.js'

/** One version of kabuki on one version of Node needs about a dozen files, of about 1 MB each. */
const filesMax = 64

/** The files are code, so another user's folder must not be used, as it would be under `sudo -E`. */
function isOurs(folder: string): boolean {
  if (isWindows) return true
  const stats = fs.statSync(folder, { throwIfNoEntry: false })
  return stats === undefined ? isOurs(path.dirname(folder)) : stats.uid === process.getuid?.()
}

function inFolder<T>(action: (folder: string) => T): T | undefined {
  try {
    const folder = path.join(cacheFolder(), 'code')
    return isOurs(folder) ? action(folder) : undefined
  } catch {
    return undefined
  }
}

export const readCodeCache = (name: string): Buffer | undefined =>
  inFolder(folder => fs.readFileSync(path.join(folder, name)))

/** Several threads run the same code, so only the first saves its cache, unless V8 has rejected the saved one. */
export function saveCodeCache(name: string, script: Script, isRejected: boolean): void {
  inFolder(folder => {
    const file = path.join(folder, name)
    if (!isRejected && fs.existsSync(file)) return
    makeCacheFolder()
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    removeOldest(folder)
    const part = `${file}.${process.pid}-${threadId}`
    fs.writeFileSync(part, script.createCachedData())
    fs.renameSync(part, file)
  })
}

function removeOldest(folder: string): void {
  const files = fs.readdirSync(folder).map(name => path.join(folder, name))
  const dated = files.map(file => ({ file, writtenMs: fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
  for (const { file } of dated.sort((a, b) => b.writtenMs - a.writtenMs).slice(filesMax - 1))
    fs.rmSync(file, { force: true })
}
