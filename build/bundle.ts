// Bundles the code into a few large files, because a worker thread that loads many small modules starts several times
// slower.

import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename } from 'node:path'
import { Script } from 'node:vm'
import { type BuildOptions, build, type Metafile, type Plugin, transform } from 'esbuild'
import { actorNames as catalog } from '../actors/catalog.js'
import { sharedBundles } from '../lib/hosts/threads/index.js'
import { coldCacheName, loaderSource } from './bundles/code-cache-loader.js'
import { controllerMetadataPlugin } from './bundles/controller-metadata.js'
import { lazyModules, lazyModulesPlugin } from './bundles/lazy-modules.js'
import { bundleLibraries, externalLibrariesPlugin } from './bundles/libraries.js'
import { writeLicenses } from './bundles/licenses.js'
import { warmCaches } from './bundles/warm-code-caches.js'
import { buildDashboard } from './dashboard/build-dashboard.js'
import { directImportsPlugin } from './dashboard/bypass-index-modules.js'
import { checkout, dist, pathPattern } from './paths.js'

/** Supervisors run in the main thread. The others here use the bundle of another actor. */
const withoutBundle = [
  'supervisor',
  'controller',
  'container',
  'containers',
  'etcd-storage',
  'runc',
  'flooder',
  'prober',
  'workload-clients'
]
const threadStarters = catalog.filter(name => !withoutBundle.includes(name))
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
  target: 'node26',
  plugins: [externalLibrariesPlugin, controllerMetadataPlugin] as Plugin[],
  metafile: true,
  absWorkingDir: checkout,
  sourcemap: hasSourceMaps,
  minifySyntax: !hasSourceMaps,
  minifyWhitespace: !hasSourceMaps,
  legalComments: 'none',
  logLevel: 'warning'
} as const satisfies BuildOptions

// CommonJS dependencies call `require`, which an ES module does not have.
const requireBanner =
  "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);"
const urlBanner = "const __moduleUrl = require('node:url').pathToFileURL(__filename).href;"

const upFile = 'command-up.cjs'
/** Shorter names save a fifth of a module. In the many small ones, that is not worth the time. */
const shortenedModuleBytesMin = 10_000

/**
 * No thread can start until `kabuki up` has loaded. So, like a thread's code, the command is one precompiled file
 * instead of thirty ES modules.
 */
const precompiledUpPlugin: Plugin = {
  name: 'up',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: pathPattern('/bin/commands/up/up[.]ts') }, () => ({
      contents: `export const { up } = require('./${upFile}')`
    }))
    onLoad({ filter: pathPattern('/bin/only-up[.]ts') }, () => ({
      contents: `export const { runUp } = require('./${upFile}')`
    }))
    onResolve({ filter: new RegExp(`^\\./${upFile}$`) }, ({ path }) => ({ path, external: true }))
  }
}

/**
 * Writes `dist/bundle/`, which holds the command, the actor catalog, the simulator's seed runners, and the worker
 * thread code of each actor. A thread's code is one CommonJS file, because every thread pays again for each file and
 * for the ES module loader.
 */
export async function bundle(): Promise<void> {
  const outdir = `${dist}/bundle`
  // Each run of esbuild uses all processors. Running them together would only multiply its memory.
  const metafiles = [
    await bundlePrograms(outdir),
    await bundleCommand(outdir),
    await bundleSmallScripts(outdir),
    await bundleLibraries(outdir, checkout, requireBanner),
    await buildDashboard()
  ]
  writeLicenses(metafiles.flat(), `${outdir}/LICENSES.txt`)
  if (hasSourceMaps) return writeFileSync(`${outdir}/thread-container.cjs`, "require('./thread-shim.cjs')\n")
  writeContainerThread(outdir)
  await warmCaches(outdir)
}

/** Bundles the command, and the processes and workers that it starts, as ES modules that share chunks. */
async function bundleCommand(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...common,
    entryPoints: [
      { in: 'bin/kabuki.ts', out: 'kabuki' },
      { in: 'actors/catalog.ts', out: 'catalog' },
      { in: 'actors/monitored-catalog.ts', out: 'monitored-catalog' },
      ...Object.entries(lazyModules).map(([out, file]) => ({ in: file, out })),
      // The worker entry point for threads that have no bundle of their own.
      { in: 'lib/hosts/threads/worker-main.ts', out: 'worker-main' },
      ...['cluster', 'outer', 'janitor', 'study'].map(name => ({
        in: `bin/${name}-process.ts`,
        out: `${name}-process`
      })),
      { in: 'lib/testing/clock/node-preload.ts', out: 'clock-preload' },
      { in: 'lib/containers/pod-network/node/tunnel-worker.ts', out: 'tunnel-worker' },
      { in: 'lib/containers/faulty-volume/node/volume-process.ts', out: 'volume-process' },
      // The worker thread for one machine of `kabuki run`.
      { in: 'lib/tools/user-actors/threads/system-worker.ts', out: 'system-worker' },
      // The thread pool and the seed runners of `kabuki sim`.
      { in: 'lib/runtime/threads/seed-pool.ts', out: 'seed-pool' },
      { in: 'bin/commands/chaos/experiment-seed.ts', out: 'experiment-seed' },
      { in: 'bin/commands/sim/single-seed.ts', out: 'single-seed' },
      ...['store', 'system', 'cluster', 'scenario', 'study'].map(name => ({
        in: `lib/hosts/simulator/node/${name}-seed.ts`,
        out: `${name}-seed`
      }))
    ],
    outdir,
    // Bypassing the index modules lets each command load only the code that it calls.
    plugins: [
      ...common.plugins,
      precompiledUpPlugin,
      directImportsPlugin(['bin', 'lib/faults', 'lib/tools/user-actors/threads'])
    ],
    splitting: true,
    format: 'esm',
    banner: { js: requireBanner }
  })
  await Promise.all(Object.keys(metafile.outputs).map(file => compactModule(`${checkout}${file}`)))
  chmodSync(`${outdir}/kabuki.js`, 0o755)
  return metafile
}

async function compactModule(file: string): Promise<void> {
  const text = readFileSync(file, 'utf8')
  const isShortened = !hasSourceMaps && text.length >= shortenedModuleBytesMin
  const compacted = escapeNonAscii(isShortened ? await shortenLocalNamesOfModule(text) : text)
  if (compacted !== text) writeFileSync(file, compacted)
}

/** These scripts share no chunks, so that they start quickly. */
async function bundleSmallScripts(outdir: string): Promise<Metafile> {
  const entryPoints = { launcher: 'bin/launcher.ts', 'program-relay': 'lib/testing/run/network/relay-process.ts' }
  return (await build({ ...common, entryPoints, outdir, format: 'esm', banner: { js: requireBanner } })).metafile
}

interface Program {
  readonly name: string
  /** The name of the output file to run. */
  readonly file: string
  /** The source of the entry module. */
  readonly contents: string
}

const precompiledPrograms: readonly Program[] = [
  ...Object.entries(threadBundles).map(([name, actors]) => ({
    name,
    file: `thread-${name}.cjs`,
    contents: threadEntrySource(actors)
  })),
  {
    name: 'up',
    file: upFile,
    contents: "export { up } from './bin/commands/up/up.js'\nexport { runUp } from './bin/only-up.js'"
  },
  // The envtest programs are precompiled because tests start them many times.
  ...['etcd', 'apiserver'].map(name => ({
    name: `envtest-${name}`,
    file: `envtest-${name}.cjs`,
    contents: `import { run } from './bin/envtest/${name}.js'\nrun(process.argv.slice(2))`
  }))
]

const entryModulesPlugin: Plugin = {
  name: 'entry-modules',
  setup({ onLoad, onResolve }) {
    for (const { name, contents } of precompiledPrograms) {
      const filter = new RegExp(`^program:${name}$`)
      onResolve({ filter }, ({ path }) => ({ path, namespace: 'entry' }))
      onLoad({ filter, namespace: 'entry' }, () => ({ contents, resolveDir: checkout }))
    }
  }
}

/**
 * The package's public entry points are CommonJS, because jest uses `require` by default and cannot load an ES module
 * that way.
 */
const publicEntryPoints = [
  { in: 'lib/index.ts', out: 'index' },
  { in: 'lib/tools/user-actors/entry-point/index.ts', out: 'actors' }
]

/** Creates all CommonJS bundles in one run of esbuild, which then parses each source file only once. */
async function bundlePrograms(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...common,
    entryPoints: [
      ...publicEntryPoints,
      { in: 'lib/runtime/platform/code-cache.ts', out: 'code-cache' },
      ...precompiledPrograms.map(({ name, file }) => ({ in: `program:${name}`, out: basename(file, '.cjs') }))
    ],
    plugins: [entryModulesPlugin, ...common.plugins, lazyModulesPlugin],
    outdir,
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
    define: { 'import.meta.url': '__moduleUrl' },
    banner: { js: urlBanner }
  })
  for (const { out } of publicEntryPoints) writeModuleEntryPoint(out, outdir)
  if (!hasSourceMaps) await Promise.all(precompiledPrograms.map(program => precompile(program, outdir)))
  return metafile
}

/** The ES module re-exports the CommonJS bundle, so both share classes such as `ApiError`. */
function writeModuleEntryPoint(name: string, outdir: string): void {
  const names = Object.keys(createRequire(import.meta.url)(`${outdir}/${name}.cjs`))
  writeFileSync(
    `${outdir}/${name}.js`,
    `import kabuki from './${name}.cjs'\nexport const { ${names.join(', ')} } = kabuki\n`
  )
}

/** Replaces a bundle with a loader, which runs its code with a V8 code cache. */
async function precompile({ name, file }: Program, outdir: string): Promise<void> {
  const text = escapeNonAscii(await shortenLocalNames(readFileSync(`${outdir}/${file}`, 'utf8'))).replace(
    /\bimport\(/g,
    '__import('
  )
  const code = `(function (exports, require, module, __filename, __dirname, __import) {${text}\n})`
  writeFileSync(`${outdir}/code-${name}.js`, code)
  writeFileSync(
    `${outdir}/${coldCacheName(name)}`,
    new Script(code, { filename: `code-${name}.js` }).createCachedData()
  )
  writeFileSync(`${outdir}/${file}`, loaderSource(outdir, name))
}

/**
 * A container that runs a JS module has its own thread. That thread uses the `shim` bundle with a separate code
 * cache, because the usual cache holds much code that it never calls.
 */
function writeContainerThread(outdir: string): void {
  const cache = new Script(readFileSync(`${outdir}/code-shim.js`, 'latin1'), {
    filename: 'code-shim.js'
  }).createCachedData()
  writeFileSync(`${outdir}/${coldCacheName('container')}`, cache)
  writeFileSync(`${outdir}/thread-container.cjs`, loaderSource(outdir, 'container', 'shim'))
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
  const bundled = actors.map(actor => ({
    actor,
    name: actor.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())
  }))
  return `
    import { workerData } from 'node:worker_threads'
    import { ports } from './lib/hosts/threads/io-port-adapters.ts?${actors.join(',')}'
    import { runWorker } from './lib/runtime/threads/index.js'
    ${bundled.map(({ actor, name }) => `import { ${name} } from './actors/${actor}.js'`).join('\n')}
    const own = { ${bundled.map(({ actor, name }) => `'${actor}': ${name}`).join(', ')} }
    runWorker({ load: async name => own[name] ?? (await import(workerData.catalogUrl)).load(name) }, () => ports)`
}

/**
 * Shortens local and private names, because every thread keeps the text of its bundle in memory. esbuild leaves a
 * script's top-level names alone, so stack traces still name functions, classes and public methods.
 */
async function shortenLocalNames(script: string): Promise<string> {
  return (await transform(script, { minifyIdentifiers: true, minifyWhitespace: true, target: 'node26' })).code
}

/** esbuild also renames the top-level names of a module, unless a direct `eval` could refer to them. */
async function shortenLocalNamesOfModule(module: string): Promise<string> {
  const pin = 'eval("keep the top-level names");'
  return (await shortenLocalNames(`${module}\n${pin}`)).replace(pin, '')
}
