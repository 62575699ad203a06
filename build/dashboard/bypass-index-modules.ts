// An esbuild plugin that rewrites each import from a folder's index module into an import from the file that defines
// the name. esbuild splits code by file, and an index module pulls in all files of its folder. With direct imports,
// code that only one script needs ends up in that script alone.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Plugin } from 'esbuild'

/** `filter` selects the modules whose imports are rewritten. */
export const directImportsPlugin = (filter: RegExp): Plugin => ({
  name: 'doors',
  setup: ({ onLoad }) => onLoad({ filter }, ({ path }) => ({ contents: rewriteIndexImports(path) }))
})
export const directImports = directImportsPlugin(/\/dist\/(lib|actors)\/.*\.js$/)

/** Returns the source of a module, with its index imports replaced by direct imports. */
function rewriteIndexImports(path: string): string {
  return readFileSync(path, 'utf8').replace(
    /^import \{([^}]+)\} from '(\.[^']*\/index\.js)';$/gm,
    (line, names: string, indexPath: string) => rewriteImport(path, names, indexPath) ?? line
  )
}

function rewriteImport(importer: string, names: string, indexPath: string): string | undefined {
  const files = readIndexExports(join(dirname(importer), indexPath))
  const folder = indexPath.slice(0, -'index.js'.length)
  const imports = names.split(',').map(specifier => {
    const file = files.get(specifier.trim().split(' as ')[0] ?? '')
    return file === undefined ? undefined : `import {${specifier}} from '${folder}${file}';`
  })
  return imports.includes(undefined) ? undefined : imports.join(' ')
}

const exportsByIndex = new Map<string, ReadonlyMap<string, string>>()

/** Maps each name that an index module re-exports from its folder to the source file. Names that are renamed with `as` are skipped. */
function readIndexExports(indexPath: string): ReadonlyMap<string, string> {
  const files = exportsByIndex.get(indexPath) ?? new Map<string, string>()
  if (exportsByIndex.has(indexPath)) return files
  exportsByIndex.set(indexPath, files)
  for (const [, names = '', file = ''] of readFileSync(indexPath, 'utf8').matchAll(/^export \{([^}]+)\} from '\.\/([^']+)';$/gm))
    for (const name of names.split(',').map(specifier => specifier.trim()))
      if (!name.includes(' as ')) (files as Map<string, string>).set(name, file)
  return files
}
