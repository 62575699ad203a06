// declarations: the types that the package ships. Of all that `tsc` writes, users need only what the package's doors lead to.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as actors from '../lib/system/door/index.js'

const relativeImport = /(?:from |import |import\()["'](\.[^"']+)\.js["']/g
/** Each with the names of its values. */
const doors = { 'lib/index': ['startCluster', 'explore', 'ApiError', 'Client'], 'lib/system/door/index': Object.keys(actors) }

/** Writes `types/` in that folder, which is where `tsc` has written. */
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
  for (const [door, values] of Object.entries(doors)) write(`${door}.d.cts`, forRequire(values))
}

function forRequire(values: readonly string[]): string {
  const module = `import('./index.js', { with: { 'resolution-mode': 'import' } })`
  const types = `export type * from './index.js' with { 'resolution-mode': 'import' }`
  return `${[types, ...values.map(name => `export declare const ${name}: typeof ${module}.${name}`)].join('\n')}\n`
}
