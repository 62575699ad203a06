// Collects the type declarations that the package ships. Only the files that are reachable from the package's entry
// points are included.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { checkout, dist, tsc } from './paths.js'

const relativeImport = /(?:from |import |import\()["'](\.[^"']+)\.js["']/g
/** Maps each entry point to the bundle that holds its runtime exports. */
const entryPoints = { 'lib/index': 'index.cjs', 'lib/tools/user-actors/entry-point/index': 'actors.cjs' }

/** Emits declarations without checking types, which is several times as fast as `tsc -b`. Returns their folder. */
export async function emitDeclarations(): Promise<string> {
  const folder = join(dist, 'cache', 'declarations')
  rmSync(folder, { recursive: true, force: true })
  // Each further thread would infer the same types again, and the other steps of the build need the processors.
  const args = [
    tsc,
    '--project',
    join(checkout, 'build/tsconfig.declarations.json'),
    '--outDir',
    folder,
    '--singleThreaded'
  ]
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit')
  if (code !== 0) throw new Error('build: tsc could not emit the type declarations')
  return folder
}

/** tsc indents by four spaces, which are 4% of the declarations. */
const indentWithTabs = (text: string): string => text.replace(/^( {4})+/gm, spaces => '\t'.repeat(spaces.length / 4))

/** Writes `dist/types`, after the bundles. `emittedFolder` holds the output of `tsc`. */
export function writeDeclarations(emittedFolder: string): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(dist, 'types', path)), { recursive: true })
    writeFileSync(join(dist, 'types', path), text)
  }
  rmSync(join(dist, 'types'), { recursive: true, force: true })
  const reached = new Set(Object.keys(entryPoints).map(entryPoint => `${entryPoint}.d.ts`))
  for (const path of reached) {
    const text = readFileSync(join(emittedFolder, path), 'utf8')
    write(path, indentWithTabs(text))
    for (const [, module] of text.matchAll(relativeImport)) reached.add(join(dirname(path), `${module}.d.ts`))
  }
  for (const [entryPoint, bundle] of Object.entries(entryPoints))
    write(
      `${entryPoint}.d.cts`,
      commonJsDeclarations(Object.keys(createRequire(import.meta.url)(join(dist, 'bundle', bundle))))
    )
}

function commonJsDeclarations(values: readonly string[]): string {
  const module = `import('./index.js', { with: { 'resolution-mode': 'import' } })`
  const types = `export type * from './index.js' with { 'resolution-mode': 'import' }`
  const constants = values.map(name => `export declare const ${name}: typeof ${module}.${name}`)
  // Declaring a class as a constant hides its type of the same name, so we export the type again.
  const classes = values.filter(name => /^[A-Z]/.test(name)).map(name => `export type ${name} = ${module}.${name}`)
  return `${[types, ...constants, ...classes].join('\n')}\n`
}
