// An esbuild plugin that rewrites each import from a folder's index module into an import from the file that defines
// the name. esbuild splits code by file, and an index module pulls in all files of its folder. With direct imports,
// code that only one script needs ends up in that script alone.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Plugin } from 'esbuild'

/** `filter` selects the modules whose imports are rewritten. */
export const doorsFor = (filter: RegExp): Plugin => ({
  name: 'doors',
  setup: ({ onLoad }) => onLoad({ filter }, ({ path }) => ({ contents: behindDoors(path) }))
})
export const doors = doorsFor(/\/dist\/(lib|actors)\/.*\.js$/)

/** Returns the source of a module, with its index imports replaced by direct imports. */
function behindDoors(path: string): string {
  return readFileSync(path, 'utf8').replace(
    /^import \{([^}]+)\} from '(\.[^']*\/index\.js)';$/gm,
    (line, names: string, door: string) => behind(path, names, door) ?? line
  )
}

function behind(importer: string, names: string, door: string): string | undefined {
  const files = filesBehind(join(dirname(importer), door))
  const folder = door.slice(0, -'index.js'.length)
  const imports = names.split(',').map(one => {
    const file = files.get(one.trim().split(' as ')[0] ?? '')
    return file === undefined ? undefined : `import {${one}} from '${folder}${file}';`
  })
  return imports.includes(undefined) ? undefined : imports.join(' ')
}

const known = new Map<string, ReadonlyMap<string, string>>()

/** Maps each name that an index module exports to the file that defines it. */
function filesBehind(door: string): ReadonlyMap<string, string> {
  const files = known.get(door) ?? new Map<string, string>()
  if (known.has(door)) return files
  known.set(door, files)
  for (const [, names = '', file = ''] of readFileSync(door, 'utf8').matchAll(/^export \{([^}]+)\} from '\.\/([^']+)';$/gm))
    for (const name of names.split(',').map(one => one.trim())) if (!name.includes(' as ')) (files as Map<string, string>).set(name, file)
  return files
}
