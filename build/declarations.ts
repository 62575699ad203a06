// declarations: the types that the package ships. Of all that `tsc` writes, users need only what the package's doors lead to.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

const relativeImport = /(?:from |import |import\()["'](\.[^"']+)\.js["']/g
/** Each with the bundle that has its values. */
const doors = { 'lib/index': 'index.cjs', 'lib/user-actors/entry-point/index': 'actors.cjs' }

/** Writes `types/` in that folder, which is where `tsc` has written and the bundles are. */
export function writeDeclarations(dist: string): void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(dist, 'types', path)), { recursive: true })
    writeFileSync(join(dist, 'types', path), text)
  }
  rmSync(join(dist, 'types'), { recursive: true, force: true })
  const reached = new Set(Object.keys(doors).map(door => `${door}.d.ts`))
  for (const path of reached) {
    const text = readFileSync(join(dist, path), 'utf8')
    write(path, text)
    for (const [, module] of text.matchAll(relativeImport)) reached.add(join(dirname(path), `${module}.d.ts`))
  }
  for (const [door, bundle] of Object.entries(doors))
    write(`${door}.d.cts`, forRequire(Object.keys(createRequire(import.meta.url)(join(dist, 'bundle', bundle)))))
}

function forRequire(values: readonly string[]): string {
  const module = `import('./index.js', { with: { 'resolution-mode': 'import' } })`
  const types = `export type * from './index.js' with { 'resolution-mode': 'import' }`
  const constants = values.map(name => `export declare const ${name}: typeof ${module}.${name}`)
  // A constant hides the type of the same name, which a class has.
  const classes = values.filter(name => /^[A-Z]/.test(name)).map(name => `export type ${name} = ${module}.${name}`)
  return `${[types, ...constants, ...classes].join('\n')}\n`
}
