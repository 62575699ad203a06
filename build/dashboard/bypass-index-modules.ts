// An esbuild plugin that rewrites each import from a folder's index module into an import from the file that defines
// the name. esbuild splits code by file, and an index module pulls in all files of its folder. With direct imports,
// code that only one script needs ends up in that script alone.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Plugin } from 'esbuild'
import { checkout, pathPattern } from '../paths.js'

/** Rewrites the imports of the modules in these folders of the checkout. */
export const directImportsPlugin = (folders: readonly string[]): Plugin => ({
  name: 'direct-imports',
  setup: ({ onLoad }) =>
    onLoad({ filter: pathPattern(`/(${folders.join('|')})/.*[.]tsx?`) }, ({ path }) =>
      // The filter also matches folders above the checkout.
      folders.some(folder => path.startsWith(join(checkout, folder)))
        ? { contents: rewriteIndexImports(path), loader: 'default' }
        : undefined
    )
})
export const directImports = directImportsPlugin(['lib', 'actors'])

/** Returns the source of a module, with its index imports replaced by direct imports. */
function rewriteIndexImports(path: string): string {
  return readFileSync(path, 'utf8').replace(
    /^import \{([^}]+)\} from '(\.[^']*\/index\.js)'$/gm,
    (line, names: string, indexPath: string) => rewriteImport(path, names, indexPath) ?? line
  )
}

function rewriteImport(importer: string, names: string, indexPath: string): string | undefined {
  const files = readIndexExports(join(dirname(importer), indexPath.replace(/js$/, 'ts')))
  const folder = indexPath.slice(0, -'index.js'.length)
  const imports = names.split(',').map(specifier => {
    // Source maps need the line breaks.
    if (specifier.trim().startsWith('type ')) return specifier.replace(/[^\n]/g, '')
    const file = files.get(specifier.trim().split(' as ')[0] ?? '')
    return file === undefined ? undefined : `import {${specifier}} from '${folder}${file}';`
  })
  return imports.includes(undefined) ? undefined : imports.join(' ')
}

const exportsByIndex = new Map<string, ReadonlyMap<string, string>>()

/**
 * Maps each name that an index module re-exports from its folder to the source file. Names that are renamed with `as`
 * are skipped.
 */
function readIndexExports(indexPath: string): ReadonlyMap<string, string> {
  const files = exportsByIndex.get(indexPath) ?? new Map<string, string>()
  if (exportsByIndex.has(indexPath)) return files
  exportsByIndex.set(indexPath, files)
  for (const [, names = '', file = ''] of readFileSync(indexPath, 'utf8').matchAll(
    /^export \{([^}]+)\} from '\.\/([^']+)'$/gm
  ))
    for (const name of names.split(',').map(specifier => specifier.trim()))
      if (!name.includes(' as ')) (files as Map<string, string>).set(name, file)
  return files
}
