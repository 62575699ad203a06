// Bundles the large npm packages that only a few threads need. Each is bundled once, next to the thread bundles, and
// loaded on first use.
//
// As a result, the published package has no dependencies. It needs no install script, and does not rely on `overrides`,
// which do not apply to users' installations.

import { mkdirSync, writeFileSync } from 'node:fs'
import { build, type Metafile, type Plugin } from 'esbuild'
import { justBashPrograms } from '../../lib/containers/shell/node/programs/just-bash-programs.js'
import * as asn1 from '../../lib/runtime/asn1/index.js'

interface Library {
  /** The name of a package, or the path of one of our modules from the checkout. */
  readonly name: string
  /** The output path, relative to `dist/bundle`. */
  readonly file: string
  /**
   * If set, a static `import` of the library is deferred until one of its exports is used. This suits libraries that
   * many threads import but few use. It is not meant for `import()`.
   */
  readonly isLazy?: true
}

/** This module joins the ASN.1 packages, which share their schemas and so must be in one file. */
const asn1Module = './lib/runtime/asn1/index.js'

const modules: readonly Library[] = [{ name: 'just-bash', file: 'libraries/just-bash.js' }]
// These libraries are CommonJS. Piscina expects its worker script in the same folder as its own bundle.
const commonJs: readonly Library[] = [
  { name: 'piscina', file: 'libraries/commonjs/piscina.js' },
  { name: 'yaml', file: 'libraries/commonjs/yaml.js', isLazy: true },
  { name: 're2js', file: 'libraries/commonjs/re2js.js', isLazy: true },
  { name: 'protobufjs/light.js', file: 'libraries/commonjs/protobufjs.js', isLazy: true },
  { name: 'acorn', file: 'libraries/commonjs/acorn.js', isLazy: true },
  { name: 'sucrase', file: 'libraries/commonjs/sucrase.js', isLazy: true },
  { name: asn1Module, file: 'libraries/commonjs/asn1.js', isLazy: true },
  { name: 'tar-stream', file: 'libraries/commonjs/tar-stream.js', isLazy: true },
  { name: 'diff', file: 'libraries/commonjs/diff.js', isLazy: true },
  { name: 'csv-parse/sync', file: 'libraries/commonjs/csv-parse.js', isLazy: true },
  { name: 'ws', file: 'libraries/commonjs/ws.js' }
]
const libraries = [...modules, ...commonJs]

/**
 * Node modules to load lazily. Each takes a few milliseconds, and most threads do not need them before the cluster is
 * ready.
 */
const lazyNodeModules: ReadonlySet<string> = new Set(
  [
    'child_process',
    'crypto',
    'dgram',
    'http',
    'http2',
    'https',
    'inspector',
    'net',
    'readline',
    'tls',
    'v8',
    'zlib'
  ].map(name => `node:${name}`)
)

/**
 * Optional packages that the simulated shell never loads: SQLite, a JavaScript engine, and two compression libraries
 * that need native code. A command that needs one reports that it is missing.
 */
const omittedPackages = ['sql.js', 'quickjs-emscripten', '@mongodb-js/zstd', 'node-liblzma', '@napi-rs/nice']

const common = {
  bundle: true,
  platform: 'node',
  target: 'node26',
  minify: true,
  metafile: true,
  legalComments: 'eof',
  logLevel: 'error'
} as const

/**
 * Redirects imports of these libraries to their separate files. The relative paths work because all bundles are
 * directly in `dist/bundle`.
 */
export const externalLibrariesPlugin: Plugin = {
  name: 'libraries',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[@a-z]/ }, ({ path, namespace }) => {
      if (lazyNodeModules.has(path))
        return namespace === 'late' ? { path, external: true } : { path, namespace: 'late' }
      const library = libraries.find(({ name }) => name === path)
      if (library?.isLazy) return { path, namespace: 'late' }
      return library === undefined ? undefined : { path: `./${library.file}`, external: true }
    })
    onResolve({ filter: /\/runtime\/asn1\/index\.js$/ }, () => ({ path: asn1Module, namespace: 'late' }))
    onResolve({ filter: /^\.\/libraries\//, namespace: 'late' }, ({ path }) => ({ path, external: true }))
    onLoad({ filter: /./, namespace: 'late' }, async ({ path }) => {
      const library = libraries.find(({ name }) => name === path)
      const file = library === undefined ? path : `./${library.file}`
      const contents = [
        `let library; const used = () => (library ??= require('${file}'))`,
        "Object.defineProperty(exports, '__esModule', { value: true })",
        `for (const name of ${JSON.stringify(await exportNamesOf(path))})`,
        '  Object.defineProperty(exports, name, { enumerable: true, get: () => used()[name] })'
      ]
      return { contents: contents.join('\n') }
    })
  }
}

/**
 * Leaves out the just-bash commands that our shell never uses, because it has its own version of most. This is possible
 * because just-bash loads each command, and its HTTP client, on first use.
 */
const withoutUnusedCommands: Plugin = {
  name: 'unused',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^\.\/chunks\// }, ({ path, kind, importer }) => {
      const isCommand = kind === 'dynamic-import' && /just-bash.dist.bundle.index\.js$/.test(importer)
      const name = path.replace(/^\.\/chunks\/|-\w+\.js$/g, '')
      return isCommand && !(name in justBashPrograms) ? { path: 'unused', namespace: 'unused' } : undefined
    })
    onLoad({ filter: /./, namespace: 'unused' }, () => ({
      contents: "throw new Error('this command of just-bash is not bundled')"
    }))
  }
}

/** Returns the named exports of a library. Node finds none in some CommonJS modules, which then have only a default. */
async function exportNamesOf(library: string): Promise<readonly string[]> {
  const exported = library === asn1Module ? asn1 : await import(library)
  const names = Object.keys(exported).filter(key => !['default', 'module.exports', '__esModule'].includes(key))
  return names.length > 0 ? names : Object.keys(exported.default)
}

/** Writes the library bundles below `outdir`. Returns their metafiles, from which the licenses are collected. */
export async function bundleLibraries(
  outdir: string,
  root: string,
  requireBanner: string
): Promise<readonly Metafile[]> {
  const shared = { ...common, external: omittedPackages, absWorkingDir: root }
  const folder = `${outdir}/libraries/commonjs`
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${folder}/package.json`, '{"type":"commonjs"}\n')
  const built = await Promise.all([
    ...modules.map(({ name, file }) =>
      build({
        ...shared,
        plugins: [withoutUnusedCommands],
        stdin: { contents: `export * from '${name}'`, resolveDir: root },
        outdir: `${outdir}/libraries`,
        entryNames: file.replace(/^libraries\/|\.js$/g, ''),
        chunkNames: 'chunk-[hash]',
        format: 'esm',
        splitting: true,
        banner: { js: requireBanner }
      })
    ),
    ...commonJs.map(async ({ name, file }) => {
      // List the exports explicitly, so that an ES module can import them by name.
      const contents = `export { ${(await exportNamesOf(name)).join(', ')} } from '${name}'`
      return build({ ...shared, stdin: { contents, resolveDir: root }, outfile: `${outdir}/${file}`, format: 'cjs' })
    }),
    build({
      ...shared,
      entryPoints: [`${root}node_modules/piscina/dist/worker.js`],
      outfile: `${folder}/worker.js`,
      format: 'cjs'
    })
  ])
  return built.map(({ metafile }) => metafile)
}
