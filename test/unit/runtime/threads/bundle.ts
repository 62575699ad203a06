// Bundles the worker and the test actors into a few files, as a release does, because a thread that loads many files
// starts several times slower.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build } from 'esbuild'

const source = (file: string): string => fileURLToPath(new URL(file, import.meta.url))
const banner =
  "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);"

export interface Bundle {
  readonly workerUrl: string
  readonly catalogUrl: string
}

/** The output folder is removed when the process exits. */
export async function bundle(catalog = '../actor/host-actor-catalog.js'): Promise<Bundle> {
  const outdir = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bundle-'))
  process.once('exit', () => fs.rmSync(outdir, { recursive: true, force: true }))
  await build({
    entryPoints: { worker: source('../../../../lib/hosts/threads/worker-main.js'), catalog: source(catalog) },
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    external: ['just-bash', 'ws'],
    banner: { js: banner },
    logLevel: 'error'
  })
  const url = (name: string): string => pathToFileURL(path.join(outdir, name)).href
  return { workerUrl: url('worker.mjs'), catalogUrl: url('catalog.mjs') }
}
