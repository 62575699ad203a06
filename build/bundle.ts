// Bundles the code into a few large files, because a worker thread that loads many small modules starts several times slower.

import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { Script } from 'node:vm'
import { type BuildOptions, build, type Metafile, type Plugin, transform } from 'esbuild'
import { actorNames as catalog } from '../actors/catalog.js'
import { sharedBundles } from '../lib/cluster/index.js'
import { coldCacheName, loaderSource } from './bundles/code-cache-loader.js'
import { lazyModules, lazyModulesPlugin } from './bundles/lazy-modules.js'
import { bundleLibraries, externalLibrariesPlugin } from './bundles/libraries.js'
import { writeLicenses } from './bundles/licenses.js'
import { addShellLauncher } from './bundles/shell-launcher.js'
import { warmCaches } from './bundles/warm-code-caches.js'
import { buildDashboard } from './dashboard/build-dashboard.js'
import { directImportsPlugin } from './dashboard/bypass-index-modules.js'

const root = fileURLToPath(new URL('../', import.meta.url))
const checkout = fileURLToPath(new URL('../../', import.meta.url))

/** Supervisors run in the main thread. Controllers, containers and the prober use the bundle of another actor. */
const threadStarters = catalog.filter(name => !['supervisor', 'controller', 'container', 'prober'].includes(name))
/** The actors in each thread's bundle, by the bundle's name. */
const threadBundles: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(threadStarters.map(actor => [actor, [actor]])),
  ...sharedBundles
}

/** With this debugging flag, every bundle is a plain module with a source map, and has no V8 code cache. */
const hasSourceMaps = process.argv.includes('--source-maps')

const common = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  plugins: [externalLibrariesPlugin] as [typeof externalLibrariesPlugin],
  metafile: true,
  absWorkingDir: checkout,
  sourcemap: hasSourceMaps,
  minifySyntax: !hasSourceMaps,
  minifyWhitespace: !hasSourceMaps,
  legalComments: 'none',
  logLevel: 'warning'
} as const satisfies BuildOptions

// CommonJS dependencies call `require`, which an ES module does not have.
const requireBanner = "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);"
const urlBanner = "const __moduleUrl = require('node:url').pathToFileURL(__filename).href;"

const upFile = 'command-up.cjs'

/**
 * No thread can start until `kabuki up` has loaded. So, like a thread's code, the command is one precompiled file
 * instead of thirty ES modules.
 */
const precompiledUpPlugin: Plugin = {
  name: 'up',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /\/bin\/commands\/up\/up\.js$/ }, () => ({ contents: `export const { up } = require('./${upFile}')` }))
    onResolve({ filter: new RegExp(`^\\./${upFile}$`) }, ({ path }) => ({ path, external: true }))
  }
}

/**
 * Writes `dist/bundle/`, which holds the command, the actor catalog, the simulator's seed runners, and the worker
 * thread code of each actor. A thread's code is one CommonJS file, because every thread pays again for each file and
 * for the ES module loader.
 */
export async function bundle(): Promise<void> {
  const outdir = `${root}bundle`
  rmSync(outdir, { recursive: true, force: true })
  const main = bundleCommand(outdir)
  const compiled = [
    ...Object.entries(threadBundles).map(([name, actors]) =>
      compile({ name, file: `thread-${name}.cjs`, contents: threadEntrySource(actors), actors }, outdir)
    ),
    compile({ name: 'up', file: upFile, contents: "export { up } from './bin/commands/up/up.js'", actors: [] }, outdir),
    // The envtest programs are precompiled because tests start them many times.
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
  const entryPoints = [
    bundleEntryPoint('lib/index.js', 'index', outdir),
    bundleEntryPoint('lib/user-actors/entry-point/index.js', 'actors', outdir)
  ]
  const metafiles = await Promise.all([
    main,
    bundleLauncher(outdir),
    ...entryPoints,
    ...compiled,
    bundleLibraries(outdir, checkout, requireBanner),
    buildDashboard()
  ])
  writeLicenses(metafiles.flat(), checkout, `${outdir}/LICENSES.txt`)
  if (hasSourceMaps) return writeFileSync(`${outdir}/thread-container.cjs`, "require('./thread-containers.cjs')\n")
  writeContainerThread(outdir)
  await warmCaches(outdir)
}

/** Bundles the command, and the processes and workers that it starts, as ES modules that share chunks. */
function bundleCommand(outdir: string): Promise<Metafile> {
  return build({
    ...common,
    entryPoints: [
      { in: `${root}bin/kabuki.js`, out: 'kabuki' },
      { in: `${root}actors/catalog.js`, out: 'roster' }, // Released programs pass this file as `rosterUrl`.
      ...Object.entries(lazyModules).map(([out, file]) => ({ in: `${root}${file}`, out })),
      // The worker entry point for programs that supply their own actor catalog.
      { in: `${root}lib/cluster/worker-main.js`, out: 'worker-main' },
      ...['cluster', 'outer', 'janitor'].map(name => ({ in: `${root}bin/${name}-process.js`, out: `${name}-process` })),
      { in: `${root}lib/testing/clock/node-preload.js`, out: 'clock-preload' },
      { in: `${root}lib/containers/pod-network/node/tunnel-worker.js`, out: 'tunnel-worker' },
      // The worker thread for one machine of `kabuki run`.
      { in: `${root}lib/user-actors/threads/system-worker.js`, out: 'system-worker' },
      // The thread pool and the seed runners of `kabuki sim`.
      { in: `${root}lib/runtime/threads/seed-pool.js`, out: 'seed-pool' },
      ...['store', 'system', 'cluster'].map(name => ({ in: `${root}lib/simulation/node/${name}-seed.js`, out: `${name}-seed` }))
    ],
    outdir,
    // Bypassing the index modules lets each command load only the code that it calls.
    plugins: [...common.plugins, precompiledUpPlugin, directImportsPlugin(/\/dist\/(bin|lib\/faults|lib\/user-actors\/threads)\/.*\.js$/)],
    splitting: true,
    format: 'esm',
    banner: { js: requireBanner }
  }).then(({ metafile }) => {
    for (const file of Object.keys(metafile.outputs)) {
      const text = readFileSync(`${checkout}${file}`, 'utf8')
      if (text !== escapeNonAscii(text)) writeFileSync(`${checkout}${file}`, escapeNonAscii(text))
    }
    if (hasSourceMaps) chmodSync(`${outdir}/kabuki.js`, 0o755)
    else addShellLauncher(`${outdir}/kabuki.js`)
    return metafile
  })
}

async function bundleLauncher(outdir: string): Promise<Metafile> {
  return (await build({ ...common, entryPoints: [`${root}bin/launcher.js`], outdir, format: 'esm' })).metafile
}

/**
 * Bundles a public entry point of the package. The bundle is CommonJS, because jest uses `require` by default and
 * cannot load an ES module that way. The ES module entry re-exports the same bundle, so both share classes such as
 * `ApiError`. Code that only a server needs is not loaded into the caller's process.
 */
async function bundleEntryPoint(entryPoint: string, name: string, outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...common,
    entryPoints: [`${root}${entryPoint}`],
    plugins: [...common.plugins, await lazyModulesPlugin([])],
    outfile: `${outdir}/${name}.cjs`,
    format: 'cjs',
    define: { 'import.meta.url': '__moduleUrl' },
    banner: { js: urlBanner }
  })
  const names = Object.keys(createRequire(import.meta.url)(`${outdir}/${name}.cjs`))
  writeFileSync(`${outdir}/${name}.js`, `import kabuki from './${name}.cjs'\nexport const { ${names.join(', ')} } = kabuki\n`)
  return metafile
}

interface CompiledProgram {
  readonly name: string
  /** The name of the output file to run. */
  readonly file: string
  readonly contents: string
  /** The actors that run in this bundle. */
  readonly actors: readonly string[]
}

async function compile({ name, file, contents, actors }: CompiledProgram, outdir: string): Promise<Metafile> {
  const built = await build({
    ...common,
    stdin: { contents, resolveDir: root },
    plugins: [...common.plugins, await lazyModulesPlugin(actors)],
    write: hasSourceMaps,
    outfile: hasSourceMaps ? `${outdir}/${file}` : `${outdir}/code-${name}.js`,
    format: 'cjs',
    define: { 'import.meta.url': '__moduleUrl' },
    banner: { js: urlBanner }
  })
  if (hasSourceMaps) return built.metafile
  const text = escapeNonAscii(await shortenLocalNames(built.outputFiles?.[0]?.text ?? '')).replace(/\bimport\(/g, '__import(')
  const code = `(function (exports, require, module, __filename, __dirname, __import) {${text}\n})`
  writeFileSync(`${outdir}/code-${name}.js`, code)
  writeFileSync(`${outdir}/${coldCacheName(name)}`, new Script(code, { filename: `code-${name}.js` }).createCachedData())
  writeFileSync(`${outdir}/${file}`, loaderSource(name))
  return built.metafile
}

/**
 * A container that runs a JS module has its own thread. That thread uses the `containers` bundle with a separate code
 * cache, because the usual cache holds much code that it never calls.
 */
function writeContainerThread(outdir: string): void {
  const cache = new Script(readFileSync(`${outdir}/code-containers.js`, 'latin1'), { filename: 'code-containers.js' }).createCachedData()
  writeFileSync(`${outdir}/${coldCacheName('container')}`, cache)
  writeFileSync(`${outdir}/thread-container.cjs`, loaderSource('container', 'containers'))
}

/**
 * Escapes non-ASCII characters, which esbuild leaves in regular expressions. V8 stores a whole string with two bytes
 * per character if one is outside Latin-1, so a single Greek letter would cost each thread megabytes.
 */
const escapeNonAscii = (text: string): string =>
  text.replace(/[^\0-\x7f]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Generates the entry module of a thread. It relies on each file in actors/ being named after its export, as
 * `kube-proxy.ts` is after `kubeProxy`. Other actors are loaded from the actor catalog on demand.
 */
function threadEntrySource(actors: readonly string[]): string {
  const bundled = actors.map(actor => ({ actor, name: actor.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase()) }))
  return `
    import { workerData } from 'node:worker_threads'
    import { ports } from './lib/cluster/io-port-adapters.js'
    import { runWorker } from './lib/runtime/threads/index.js'
    ${bundled.map(({ actor, name }) => `import { ${name} } from './actors/${actor}.js'`).join('\n')}
    const own = { ${bundled.map(({ actor, name }) => `'${actor}': ${name}`).join(', ')} }
    runWorker({ load: async name => own[name] ?? (await import(workerData.rosterUrl)).load(name) }, () => ports)`
}

/**
 * Shortens local and private names, because every thread keeps the text of its bundle in memory. esbuild leaves a script's
 * top-level names alone, so stack traces still name functions, classes and public methods.
 */
async function shortenLocalNames(script: string): Promise<string> {
  return (await transform(script, { minifyIdentifiers: true, minifyWhitespace: true, target: 'node20' })).code
}
