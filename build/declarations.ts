// Collects the type declarations that the package ships. Only the files that are reachable from the package's entry
// points are included.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

const relativeImport = /(?:from |import |import\()["'](\.[^"']+)\.js["']/g
/** Maps each entry point to the bundle that holds its runtime exports. */
const entryPoints = { 'lib/index': 'index.cjs', 'lib/user-actors/entry-point/index': 'actors.cjs' }

/** Writes `types/` into `dist`, the folder that holds the output of `tsc` and the bundles. */
export function writeDeclarations(dist: string): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(dist, 'types', path)), { recursive: true })
    writeFileSync(join(dist, 'types', path), text)
  }
  rmSync(join(dist, 'types'), { recursive: true, force: true })
  const reached = new Set(Object.keys(entryPoints).map(entryPoint => `${entryPoint}.d.ts`))
  for (const path of reached) {
    const text = readFileSync(join(dist, path), 'utf8')
    write(path, text)
    for (const [, module] of text.matchAll(relativeImport)) reached.add(join(dirname(path), `${module}.d.ts`))
  }
  for (const [entryPoint, bundle] of Object.entries(entryPoints))
    write(`${entryPoint}.d.cts`, commonJsDeclarations(Object.keys(createRequire(import.meta.url)(join(dist, 'bundle', bundle)))))
}

function commonJsDeclarations(values: readonly string[]): string {
  const module = `import('./index.js', { with: { 'resolution-mode': 'import' } })`
  const types = `export type * from './index.js' with { 'resolution-mode': 'import' }`
  const constants = values.map(name => `export declare const ${name}: typeof ${module}.${name}`)
  // Declaring a class as a constant hides its type of the same name, so we export the type again.
  const classes = values.filter(name => /^[A-Z]/.test(name)).map(name => `export type ${name} = ${module}.${name}`)
  return `${[types, ...constants, ...classes].join('\n')}\n`
}
