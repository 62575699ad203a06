// Doors: a bundle is split by files, and a folder's door leads to all of them: so whoever takes one name through a door is led to its file. What only
// one script needs is then in that script alone.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Plugin } from 'esbuild'

/** `filter`: the modules whose imports are led past the doors. */
export const doorsFor = (filter: RegExp): Plugin => ({
  name: 'doors',
  setup: ({ onLoad }) => onLoad({ filter }, ({ path }) => ({ contents: behindDoors(path) }))
})
export const doors = doorsFor(/\/dist\/(lib|actors)\/.*\.js$/)

/** The text of a module that names files instead of doors. */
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
