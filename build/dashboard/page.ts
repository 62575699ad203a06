// Page: what browsers load, in `dist/resources/page`: the document, its style and its script; `world.js`, in which a cluster plays in the tab;
// `sim.js`, which does that with the workloads and checkers of `kabuki sim`; `experiment.js`; `system.js`, for a user's own actors; and parts
// that they share or load later. Nothing is from elsewhere.

import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type BuildOptions, build, type Metafile } from 'esbuild'
import { doors } from './doors.js'
import { recordOpening } from './opening.js'

const root = fileURLToPath(new URL('../../', import.meta.url))
const checkout = fileURLToPath(new URL('../../../', import.meta.url))
const web = join(checkout, 'lib/dashboard/web')

const common = {
  bundle: true,
  minify: true,
  format: 'esm',
  splitting: true,
  chunkNames: 'part-[hash]',
  plugins: [doors] as [typeof doors],
  platform: 'browser',
  target: 'es2022',
  metafile: true,
  absWorkingDir: checkout,
  legalComments: 'none',
  logLevel: 'warning'
} as const satisfies BuildOptions

export async function buildPage(outdir = `${root}resources/page`): Promise<readonly Metafile[]> {
  mkdirSync(outdir, { recursive: true })
  for (const name of readdirSync(outdir)) if (name.startsWith('part-')) rmSync(join(outdir, name))
  const { metafile } = await build({
    ...common,
    entryPoints: [
      { in: `${root}lib/dashboard/web/start.js`, out: 'start' },
      { in: `${root}lib/dashboard/web/main.js`, out: 'page' },
      { in: join(web, 'theme.css'), out: 'page' },
      { in: join(web, 'console/console.css'), out: 'console' },
      { in: join(web, 'views/sequence/sequence.css'), out: 'sequence' }
    ],
    outdir,
    define: { 'import.meta.experiments': JSON.stringify(exampleExperiments()) }
  })
  const parts = partsOf(metafile)
  writeFileSync(join(outdir, 'index.html'), withParts(readFileSync(join(web, 'index.html'), 'utf8'), parts))
  for (const name of ['page.js', ...parts]) compileAtOnce(join(outdir, name))
  const schemas = `${root}resources/schemas.json`
  copyFileSync(schemas, join(outdir, 'schemas.json'))
  // The workers are built apart from the page: parts shared with them would make the page load what only they need.
  const workers = await build({
    ...common,
    entryPoints: [
      { in: `${root}lib/simulation/web/world-worker.js`, out: 'world' },
      { in: `${root}lib/simulation/web/sim-worker.js`, out: 'sim' },
      { in: `${root}lib/simulation/web/experiment-worker.js`, out: 'experiment' }
    ],
    outdir,
    define: { 'import.meta.opening': JSON.stringify(await recordOpening(schemas)) }
  })
  // In one piece: what it shared with the others would hold much of a cluster.
  const system = await build({
    ...common,
    splitting: false,
    entryPoints: [{ in: `${root}lib/simulation/web/system-worker.js`, out: 'system' }],
    outdir
  })
  return [metafile, workers.metafile, system.metafile]
}

/** The texts of `examples/chaos` and of its manifests, by the names that they have there. */
function exampleExperiments(): Record<string, string> {
  const folder = join(checkout, 'examples/chaos')
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.yaml'))
  return Object.fromEntries(names.sort().map(name => [name, readFileSync(join(folder, name), 'utf8')]))
}

/** The chunks that the dashboard's script imports statically. */
function partsOf({ outputs }: Metafile): string[] {
  const page = Object.entries(outputs).find(([path]) => basename(path) === 'page.js')?.[1]
  return page?.imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => basename(path)) ?? []
}

/** The document names all parts of its script: so they come side by side, and not each after the one that asks for it. */
function withParts(document: string, parts: readonly string[]): string {
  const links = parts.map(part => `<link rel="modulepreload" href="${part}">`)
  return document.replace('<script type="module" src', `${links.join('\n    ')}\n    $&`)
}

/** Chromium then compiles all of it while it loads, on another thread, and not each function when it is first called: half of the script's time until the first picture. */
function compileAtOnce(file: string): void {
  writeFileSync(file, `//# allFunctionsCalledOnLoad\n${readFileSync(file, 'utf8')}`)
}
