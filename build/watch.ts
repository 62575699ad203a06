// `npm run watch`: compiles after every change, and then bundles with source maps. At most one bundling runs at a time.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { tsc } from './paths.js'

const build = fileURLToPath(new URL('build.js', import.meta.url))
let isBundling = false
let isStale = false

async function bundle(): Promise<void> {
  isStale = true
  if (isBundling) return
  isBundling = true
  while (isStale) {
    isStale = false
    await once(spawn(process.execPath, [build, '--source-maps'], { stdio: 'inherit' }), 'exit')
  }
  isBundling = false
}

const compiler = spawn(process.execPath, [tsc, '-b', '--watch', '--preserveWatchOutput'], {
  stdio: ['ignore', 'pipe', 'inherit']
})
for await (const line of createInterface({ input: compiler.stdout })) {
  if (line !== '') console.log(line)
  if (line.includes('Found 0 errors')) void bundle()
}
process.exitCode = 1 // The compiler only exits if it fails.
