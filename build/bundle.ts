// bundle: the few files that threads load. A worker thread that reads many small modules starts several times slower.

import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { Script } from 'node:vm'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import { actorNames as roster } from '../actors/roster.js'
import { sharedBundles } from '../lib/cluster/index.js'
import { apart, filesApart } from './bundles/apart.js'
import { makeCommand } from './bundles/command.js'
import { besideTheBundles, bundleLibraries } from './bundles/libraries.js'
import { writeLicenses } from './bundles/licenses.js'
import { coldCacheName, loaderOf } from './bundles/loader.js'
import { warmCaches } from './bundles/warm.js'
import { doorsFor } from './dashboard/doors.js'
import { buildPage } from './dashboard/page.js'

const root = fileURLToPath(new URL('../', import.meta.url))
const checkout = fileURLToPath(new URL('../../', import.meta.url))

/** Supervisors run in the main thread. Controllers, containers and the prober use the bundle of another actor. */
const threadStarters = roster.filter(name => !['supervisor', 'controller', 'container', 'prober'].includes(name))
/** The actors in each thread's bundle, by the bundle's name. */
const threadBundles: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(threadStarters.map(actor => [actor, [actor]])),
  ...sharedBundles
}

/** For debugging: every bundle is then a plain module with a source map, and has no V8 cache. */
const hasSourceMaps = process.argv.includes('--source-maps')

const common = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  plugins: [besideTheBundles] as [typeof besideTheBundles],
  metafile: true,
  absWorkingDir: checkout,
  sourcemap: hasSourceMaps,
  minifySyntax: !hasSourceMaps,
  minifyWhitespace: !hasSourceMaps,
  legalComments: 'none',
  logLevel: 'warning'
} as const satisfies BuildOptions

// Dependencies written for CommonJS call `require`, which an ES module has not.
const requireBanner = "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);"
const urlBanner = "const __moduleUrl = require('node:url').pathToFileURL(__filename).href;"

const upFile = 'command-up.cjs'

/** No thread starts before `kabuki up` is loaded. So it is one compiled file, as the code of a thread is, and not thirty ES modules. */
const compiledUp: Plugin = {
  name: 'up',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /\/bin\/commands\/up\/up\.js$/ }, () => ({ contents: `export const { up } = require('./${upFile}')` }))
    onResolve({ filter: new RegExp(`^\\./${upFile}$`) }, ({ path }) => ({ path, external: true }))
  }
}

/**
 * Writes `dist/bundle/`: the command, the roster and what runs seeds, and for each actor what its worker thread runs: one CommonJS file, since
 * every file, and the loader of ES modules, costs each thread anew.
 */
export async function bundle(): Promise<void> {
  const outdir = `${root}bundle`
  rmSync(outdir, { recursive: true, force: true })
  const main = build({
    ...common,
    entryPoints: [
      { in: `${root}bin/kabuki.js`, out: 'kabuki' },
      { in: `${root}actors/roster.js`, out: 'roster' },
      ...Object.entries(filesApart).map(([out, file]) => ({ in: `${root}${file}`, out })),
      // A thread of programs whose roster is their own.
      { in: `${root}lib/cluster/worker-main.js`, out: 'worker-main' },
      ...['cluster', 'outer', 'janitor'].map(name => ({ in: `${root}bin/${name}-process.js`, out: `${name}-process` })),
      { in: `${root}lib/testing/clock/node-preload.js`, out: 'clock-preload' },
      { in: `${root}lib/containers/pod-network/node/tunnel-worker.js`, out: 'tunnel-worker' },
      // A machine of `kabuki run`.
      { in: `${root}lib/user-actors/threads/system-worker.js`, out: 'system-worker' },
      // What a pool of threads runs for `kabuki sim`.
      { in: `${root}lib/runtime/threads/seed-pool.js`, out: 'seed-pool' },
      ...['store', 'system', 'cluster'].map(name => ({ in: `${root}lib/simulation/node/${name}-seed.js`, out: `${name}-seed` }))
    ],
    outdir,
    plugins: [...common.plugins, compiledUp, doorsFor(/\/dist\/(bin|lib\/faults|lib\/user-actors\/threads)\/.*\.js$/)], // A command loads only what it calls.
    splitting: true,
    format: 'esm',
    banner: { js: requireBanner }
  }).then(({ metafile }) => {
    for (const file of Object.keys(metafile.outputs)) {
      const text = readFileSync(`${checkout}${file}`, 'utf8')
      if (text !== inAscii(text)) writeFileSync(`${checkout}${file}`, inAscii(text))
    }
    if (hasSourceMaps) chmodSync(`${outdir}/kabuki.js`, 0o755)
    else makeCommand(`${outdir}/kabuki.js`)
    return metafile
  })
  const compiled = [
    ...Object.entries(threadBundles).map(([name, actors]) =>
      compile({ name, file: `thread-${name}.cjs`, contents: threadOf(actors), actors }, outdir)
    ),
    compile({ name: 'up', file: upFile, contents: "export { up } from './bin/commands/up/up.js'", actors: [] }, outdir),
    // Programs that tests start again and again.
    ...['etcd', 'apiserver'].map(name =>
      compile(
        {
          name: `envtest-${name}`,
          file: `envtest-${name}.cjs`,
          actors: [],
          contents: `import { run } from './bin/envtest/${name}.js'\nrun(process.argv.slice(2))`
        },
        outdir
      )
    )
  ]
  const doors = [library('lib/index.js', 'index', outdir), library('lib/user-actors/entry-point/index.js', 'actors', outdir)]
  const metafiles = await Promise.all([main, ...doors, ...compiled, bundleLibraries(outdir, checkout, requireBanner), buildPage()])
  writeLicenses(metafiles.flat(), checkout, `${outdir}/LICENSES.txt`)
  if (hasSourceMaps) return writeFileSync(`${outdir}/thread-container.cjs`, "require('./thread-containers.cjs')\n")
  containerThread(outdir)
  await warmCaches(outdir)
}

/**
 * What programs import. It is CommonJS, for who calls `require`: jest does unless told otherwise, and cannot load an ES module that way. Who
 * imports it gets the same, so an error is an `ApiError` to both; and nothing that only a server needs is loaded into their process.
 */
async function library(door: string, name: string, outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...common,
    entryPoints: [`${root}${door}`],
    plugins: [...common.plugins, await apart([])],
    outfile: `${outdir}/${name}.cjs`,
    format: 'cjs',
    define: { 'import.meta.url': '__moduleUrl' },
    banner: { js: urlBanner }
  })
  const names = Object.keys(createRequire(import.meta.url)(`${outdir}/${name}.cjs`))
  writeFileSync(`${outdir}/${name}.js`, `import kabuki from './${name}.cjs'\nexport const { ${names.join(', ')} } = kabuki\n`)
  return metafile
}

interface Program {
  readonly name: string
  /** What is to be run. */
  readonly file: string
  readonly contents: string
  /** Which run there. */
  readonly actors: readonly string[]
}

async function compile({ name, file, contents, actors }: Program, outdir: string): Promise<Metafile> {
  const built = await build({
    ...common,
    stdin: { contents, resolveDir: root },
    plugins: [...common.plugins, await apart(actors)],
    write: hasSourceMaps,
    outfile: hasSourceMaps ? `${outdir}/${file}` : `${outdir}/code-${name}.js`,
    format: 'cjs',
    define: { 'import.meta.url': '__moduleUrl' },
    banner: { js: urlBanner }
  })
  if (hasSourceMaps) return built.metafile
  const text = inAscii(built.outputFiles?.[0]?.text ?? '').replace(/\bimport\(/g, '__import(')
  const code = `(function (exports, require, module, __filename, __dirname, __import) {${text}\n})`
  writeFileSync(`${outdir}/code-${name}.js`, code)
  writeFileSync(`${outdir}/${coldCacheName(name)}`, new Script(code, { filename: `code-${name}.js` }).createCachedData())
  writeFileSync(`${outdir}/${file}`, loaderOf(name))
  return built.metafile
}

/** A module's container has a thread of its own. It runs the code of `containers`, but not with that cache, which holds much that it never calls. */
function containerThread(outdir: string): void {
  const cache = new Script(readFileSync(`${outdir}/code-containers.js`, 'latin1'), { filename: 'code-containers.js' }).createCachedData()
  writeFileSync(`${outdir}/${coldCacheName('container')}`, cache)
  writeFileSync(`${outdir}/thread-container.cjs`, loaderOf('container', 'containers'))
}

/**
 * V8 keeps a text with one character beyond Latin 1 in two bytes each: a Greek letter costs a thread megabytes. What esbuild leaves of them stands in
 * regular expressions.
 */
const inAscii = (text: string): string =>
  text.replace(/[^\0-\x7f]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** A file of actors/ is named after what it exports: `kube-proxy.ts` has `kubeProxy`. Others of the roster are found when asked for. */
function threadOf(actors: readonly string[]): string {
  const own = actors.map(actor => ({ actor, name: actor.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase()) }))
  return `
    import { workerData } from 'node:worker_threads'
    import { ports } from './lib/cluster/ports.js'
    import { runWorker } from './lib/runtime/threads/index.js'
    ${own.map(({ actor, name }) => `import { ${name} } from './actors/${actor}.js'`).join('\n')}
    const own = { ${own.map(({ actor, name }) => `'${actor}': ${name}`).join(', ')} }
    runWorker({ load: async name => own[name] ?? (await import(workerData.rosterUrl)).load(name) }, () => ports)`
}
