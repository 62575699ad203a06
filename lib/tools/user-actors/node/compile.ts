// Compiles a user's TypeScript or JavaScript file and its relative imports into one ES module (../compiled-module.ts).
// Types are not checked.
//
// Guarantee: line numbers within each file are preserved. Each error names the file and, where one applies, the line.

import { readFileSync, statSync } from 'node:fs'
import * as path from 'node:path'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { compiledModuleName, entryPointName, shadowedGlobalNames } from '../index.js'
import { probesName, SourceError, type TranslatedFile, translate } from './transpile-file.js'

const filesMax = 200
const fileBytesMax = 1 << 20
const extensions = ['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs']
const lineEnd = /[\n\u2028\u2029]/

/** Returns the text of the compiled module. Error messages give file paths relative to the working directory. */
export function compile(file: string): string {
  const entryPath = path.resolve(file)
  const stats = statSync(entryPath, { throwIfNoEntry: false })
  if (stats === undefined) throw new Error(`${file} does not exist`)
  if (!stats.isFile() || !extensions.includes(path.extname(entryPath).toLowerCase()))
    throw new Error(`${file} is not a TypeScript or JavaScript file: name one that ends in .ts or .js`)
  const paths = [entryPath]
  let text = 'export const files = ['
  for (const source of paths) {
    const name = path.relative('', source).replaceAll(path.sep, '/')
    try {
      const translated = translate(readSource(source), path.extname(source).toLowerCase())
      const imports = resolveImports(source, translated, paths)
      const { code, variables } = translated
      const head = JSON.stringify({ name, line: text.split(lineEnd).length + 1, imports, variables }).slice(0, -1)
      const bind = `({ ${shadowedGlobalNames.join(', ')} }, ${probesName}) => function (module, exports, require) {{`
      text += `${head}, bind: ${bind}\n${code}\n;return () => [${variables.join(', ')}] }}},\n`
    } catch (error) {
      throw error instanceof SourceError
        ? new Error(`${name}${error.line === 0 ? '' : `:${error.line}`}: ${error.message}`)
        : error
    }
  }
  return `${text}]\n//# sourceURL=${compiledModuleName}\n`
}

function readSource(file: string): string {
  if (statSync(file).size > fileBytesMax) throw new SourceError(0, `the file is larger than ${fileBytesMax >> 20} MiB`)
  const bytes = readFileSync(file)
  try {
    return decodeTextFile(bytes).replace(/\r\n?/g, '\n')
  } catch (error) {
    throw new SourceError(0, (error as Error).message)
  }
}

/** Maps each relative import to its index in `paths`, and appends the files that are not yet listed there. */
function resolveImports(importer: string, { imports }: TranslatedFile, paths: string[]): Record<string, number> {
  const indexes: Record<string, number> = {}
  for (const { name, line } of imports) {
    if (name === entryPointName) continue
    if (!/^\.\.?(\/|$)/.test(name))
      throw new SourceError(
        line,
        `${name} cannot be imported. This file also runs in the simulator, so it can only import ${entryPointName} and your own files`
      )
    const found = resolveFile(path.resolve(path.dirname(importer), name))
    if (found === undefined) throw new SourceError(line, `cannot find ${name} as a TypeScript, JavaScript or JSON file`)
    if (!paths.includes(found) && paths.push(found) > filesMax)
      throw new SourceError(line, `more than ${filesMax} files are imported`)
    indexes[name] = paths.indexOf(found)
  }
  return indexes
}

/** As in TypeScript, `./a.js` resolves to `a.ts` if that exists. As in bundlers, the extension may be omitted. */
function resolveFile(file: string): string | undefined {
  const explicitPaths = [...extensions, '.json'].includes(path.extname(file).toLowerCase())
    ? [file.replace(/\.([cm]?)js$/, '.$1ts'), file]
    : []
  const inferredPaths = [file, path.join(file, 'index')].flatMap(stem => extensions.map(extension => stem + extension))
  return [...explicitPaths, ...inferredPaths].find(isFile)
}

function isFile(file: string): boolean {
  try {
    return statSync(file).isFile()
  } catch {
    return false
  }
}
