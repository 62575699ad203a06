// Builds the files that browsers load, in `dist/resources/page`. They load nothing from other sites. The files are:
// - the dashboard's HTML, styles and script
// - `world.js`, which simulates a cluster in the browser tab
// - `sim.js`, which does so with the workloads and checkers of `kabuki sim`
// - `experiment.js`, for chaos experiments, and `system.js`, for a user's own actors
// - the chunks that these share or load later

import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, sep } from 'node:path'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import { defaultVersion, kubernetesVersions } from '../../lib/kubernetes/feature-gates/index.js'
import { controllerMetadataPlugin } from '../bundles/controller-metadata.js'
import { writeLicenses } from '../bundles/licenses.js'
import { checkout, dist } from '../paths.js'
import { directImports } from './bypass-index-modules.js'
import { listIncidents, readIncidentFiles } from './incidents.js'
import { recordPlaygroundIntro } from './playground-intro.js'

const web = join(checkout, 'lib/tools/dashboard/web')

const common = {
  bundle: true,
  minify: true,
  format: 'esm',
  splitting: true,
  chunkNames: 'part-[hash]',
  plugins: [controllerMetadataPlugin, directImports] as Plugin[],
  platform: 'browser',
  target: 'es2022',
  metafile: true,
  absWorkingDir: checkout,
  legalComments: 'none',
  logLevel: 'warning'
} as const satisfies BuildOptions

export async function buildDashboard(outdir = `${dist}/resources/page`): Promise<readonly Metafile[]> {
  mkdirSync(outdir, { recursive: true })
  for (const name of readdirSync(outdir)) if (name.startsWith('part-')) rmSync(join(outdir, name))
  const incidentFiles = readIncidentFiles()
  const { metafile } = await build({
    ...common,
    entryPoints: [
      { in: 'lib/tools/dashboard/web/start.ts', out: 'start' },
      { in: 'lib/tools/dashboard/web/main.tsx', out: 'page' },
      { in: join(web, 'theme.css'), out: 'page' },
      { in: join(web, 'console/console.css'), out: 'console' },
      { in: join(web, 'views/sequence/sequence.css'), out: 'sequence' }
    ],
    outdir,
    define: {
      'import.meta.experiments': JSON.stringify(exampleExperiments()),
      'import.meta.incidents': JSON.stringify(listIncidents(incidentFiles).filter(({ link }) => link !== undefined)),
      'import.meta.incidentFiles': JSON.stringify(incidentFiles)
    }
  })
  const chunks = staticChunksOf(metafile)
  writeFileSync(join(outdir, 'index.html'), withPreloadLinks(readFileSync(join(web, 'index.html'), 'utf8'), chunks))
  for (const name of ['page.js', ...chunks]) addEagerCompileHint(join(outdir, name))
  const schemas = `${dist}/resources/schemas.json`
  copyFileSync(schemas, join(outdir, 'schemas.json'))
  // Some web servers would give a file that ends in `.gz` a Content-Encoding, and the worker decompresses it itself.
  for (const version of kubernetesVersions.filter(version => version !== defaultVersion))
    copyFileSync(`${dist}/resources/${version}/schemas.json.gz`, join(outdir, `schemas-${version}.gzip`))
  // The workers are built separately from the dashboard, because shared chunks would make the dashboard load code that
  // only the workers need.
  const workers = await build({
    ...common,
    entryPoints: [
      { in: 'lib/hosts/simulator/web/world-worker.ts', out: 'world' },
      { in: 'lib/hosts/simulator/web/sim-worker.ts', out: 'sim' },
      { in: 'lib/hosts/simulator/web/experiment-worker.ts', out: 'experiment' }
    ],
    outdir,
    define: { 'import.meta.opening': JSON.stringify(await recordPlaygroundIntro(schemas)) }
  })
  // This worker is built as a single file, because chunks shared with the other workers would contain much of the
  // cluster's code.
  const system = await build({
    ...common,
    splitting: false,
    entryPoints: [{ in: 'lib/hosts/simulator/web/system-worker.ts', out: 'system' }],
    outdir
  })
  const metafiles = [metafile, workers.metafile, system.metafile]
  writeLicenses(metafiles, join(outdir, 'LICENSES.txt'))
  return metafiles
}

/** Returns the contents of the YAML files in `examples/chaos`, including its manifests, keyed by relative path. */
function exampleExperiments(): Record<string, string> {
  const folder = join(checkout, 'examples/chaos')
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.yaml'))
  return Object.fromEntries(
    names
      .map(name => name.replaceAll(sep, '/'))
      .sort()
      .map(name => [name, readFileSync(join(folder, name), 'utf8')])
  )
}

/** The chunks that the dashboard's script imports statically. */
function staticChunksOf({ outputs }: Metafile): string[] {
  const page = Object.entries(outputs).find(([path]) => basename(path) === 'page.js')?.[1]
  return page?.imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => basename(path)) ?? []
}

/**
 * Adds a preload link for each chunk, so that the browser fetches them in parallel instead of discovering them one by
 * one.
 */
function withPreloadLinks(document: string, chunks: readonly string[]): string {
  const links = chunks.map(chunk => `<link rel="modulepreload" href="${chunk}">`)
  return document.replace('<script type="module" src', `${links.join('\n    ')}\n    $&`)
}

/**
 * This hint makes Chromium compile the whole file on a background thread while it loads. Otherwise it compiles each
 * function at its first call, which takes half of the script time before the first paint.
 */
function addEagerCompileHint(file: string): void {
  writeFileSync(file, `//# allFunctionsCalledOnLoad\n${readFileSync(file, 'utf8')}`)
}
