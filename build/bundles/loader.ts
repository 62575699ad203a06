// loader: what a thread runs first: it finds its code, and what V8 had compiled of it.
//
// Compiling is a good part of what a thread's start costs. V8 takes what it had compiled before, if it is the same V8 with the same options, of which
// `--max-old-space-size` is one. The build leaves that for its own Node without options. Any other leaves its own at its first start, once the cluster has
// come up, in the same folder if it may: its next start takes a quarter less of the processor. So does every Node for code that the build could only
// compile and not run, such as that of `kabuki up` itself.
// What comes out of that cache cannot `import()` (Node 20: "A dynamic import callback was not specified"): the loader does it.

import { statSync } from 'node:fs'

const warmMs = 2_000
/** Limit on the code caches that one program writes at run time. The build's cache does not count. */
const ownMax = 8

/**
 * Tells one build of Node from every other. V8's own check is not enough: it takes the code of another patch release of Node, whose built-in objects lie
 * elsewhere, and crashes (nodejs/node#62781). The loader has this function as text, so it names nothing of this file. Threads inherit its result.
 */
function nodeBuild(stat: typeof statSync): string {
  const bytes = stat(process.execPath, { throwIfNoEntry: false })?.size
  const facts = JSON.stringify([process.versions, process.config.variables, process.platform, bytes])
  let hash = 0
  for (let at = 0; at < facts.length; at++) hash = (Math.imul(hash, 31) + facts.charCodeAt(at)) >>> 0
  return `${process.version}-${hash.toString(16)}`
}

/** File name of the code cache that the build writes after running the code. */
export const cacheName = (name: string): string => `code-${name}.${nodeBuild(statSync)}.cache`
/** File name of the code cache for code that has not run, which holds few compiled functions. */
export const coldCacheName = (name: string): string => `code-${name}.cold-${nodeBuild(statSync)}.cache`

/** `name`: of its caches. */
export const loaderOf = (
  name: string,
  code = name
): string => `const fs = require('node:fs'), vm = require('node:vm'), path = require('node:path'), v8 = require('node:v8')
const file = path.join(__dirname, 'code-${code}.js')
const threads = require('node:worker_threads')
const node = threads.getEnvironmentData('kabuki-node') ?? (${nodeBuild.toString()})(fs.statSync)
threads.setEnvironmentData('kabuki-node', node)
const read = name => {
  try { return fs.readFileSync(path.join(__dirname, name)) } catch {}
}
const own = 'code-${name}.own-' + node + '-' + v8.cachedDataVersionTag().toString(16) + '.cache'
const owned = read(own), isOwned = owned !== undefined // A function that named those bytes would keep them for ever.
const warm = owned ?? read('code-${name}.' + node + '.cache')
const cachedData = warm ?? read('code-${name}.cold-' + node + '.cache')
const script = new vm.Script(fs.readFileSync(file, 'latin1'), { filename: file, cachedData })
const keep = () => {
  const cache = path.join(__dirname, own), part = cache + '.' + process.pid + '-' + threads.threadId
  try {
    if (!isOwned && fs.existsSync(cache)) return
    if (fs.readdirSync(__dirname).filter(name => name.startsWith('code-${name}.own-')).length > ${ownMax}) return
    fs.writeFileSync(part, script.createCachedData())
    fs.renameSync(part, cache)
  } catch {
    fs.rmSync(part, { force: true })
  }
}
if (warm === undefined || script.cachedDataRejected) setTimeout(keep, ${warmMs}).unref()
script.runInThisContext()(exports, require, module, file, __dirname, specifier => import(specifier))
`
