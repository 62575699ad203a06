// Generates the loader that a thread runs first. It loads the thread's code together with a V8 code cache.
//
// Compiling is a large part of a thread's startup cost. V8 accepts a cache only from the same V8 with the same options,
// which include `--max-old-space-size`. The build writes a cache for its own Node without options. Any other Node
// writes its own cache into the user's cache folder once its first cluster is up. Its next start then uses a
// quarter less CPU. Every Node also does this for code that the build could compile but not run, such as `kabuki up`
// itself.
//
// Cached code cannot call `import()` (Node throws "A dynamic import callback was not specified"), so the loader
// passes it a function for that.

import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'

const cacheWriteDelayMs = 2_000

/**
 * Returns an id for this exact build of Node. V8's own check is not enough: it accepts a cache from another patch
 * release of Node, whose built-in objects are laid out differently, and crashes (nodejs/node#62781). This function is
 * copied into the loader as text, so it must not refer to anything else in this file. Threads inherit its result.
 */
function nodeBuildId(stat: typeof statSync): string {
  const bytes = stat(process.execPath, { throwIfNoEntry: false })?.size
  const buildInfo = JSON.stringify([process.versions, process.config.variables, process.platform, bytes])
  let hash = 0
  for (let at = 0; at < buildInfo.length; at++) hash = (Math.imul(hash, 31) + buildInfo.charCodeAt(at)) >>> 0
  return `${process.version}-${hash.toString(16)}`
}

/** File name of the code cache that the build writes after running the code. */
export const cacheName = (name: string): string => `code-${name}.${nodeBuildId(statSync)}.cache`
/** File name of the code cache for code that has not run, which holds few compiled functions. */
export const coldCacheName = (name: string): string => `code-${name}.cold-${nodeBuildId(statSync)}.cache`

/** All installations share the user's caches, and V8 compares only the length of the source. */
const hashOf = (file: string): string => createHash('sha256').update(readFileSync(file)).digest('hex').slice(0, 16)

/** `name` selects the cache files, and `code` selects the bundle. */
export const loaderSource = (
  outdir: string,
  name: string,
  code = name
): string => `const fs = require('node:fs'), vm = require('node:vm'), path = require('node:path'), v8 = require('node:v8')
const file = path.join(__dirname, 'code-${code}.js')
const threads = require('node:worker_threads')
const node = threads.getEnvironmentData('kabuki-node') ?? (${nodeBuildId.toString()})(fs.statSync)
threads.setEnvironmentData('kabuki-node', node)
const read = name => {
  try { return fs.readFileSync(path.join(__dirname, name)) } catch {}
}
const { readCodeCache, saveCodeCache } = require('./code-cache.cjs')
const own = '${name}-${hashOf(`${outdir}/code-${code}.js`)}-' + node + '-' + v8.cachedDataVersionTag().toString(16)
const owned = readCodeCache(own), isOwned = owned !== undefined // A function that named those bytes would keep them for ever.
const warm = owned ?? read('code-${name}.' + node + '.cache')
const cachedData = warm ?? read('code-${name}.cold-' + node + '.cache')
const script = new vm.Script(fs.readFileSync(file, 'latin1'), { filename: file, cachedData })
const saving = (warm === undefined || script.cachedDataRejected) && setTimeout(saveCodeCache, ${cacheWriteDelayMs}, own, script, isOwned).unref()
script.runInThisContext()(exports, require, module, file, __dirname, specifier => import(specifier))
`
