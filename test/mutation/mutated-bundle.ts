// Bundles a runner and its imports from source into one module, and applies a mutation while the files are loaded.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { pathPattern } from '../../build/paths.js'
import type { Mutation } from './mutation.js'
import { runners } from './workloads.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))

type SourceChange = Pick<Mutation, 'file' | 'replace'>

export const changedFilesOf = ({ file, replace }: SourceChange): ReadonlySet<string> =>
  new Set(replace.map(([, , otherFile]) => otherFile ?? file))

/** Matches a piece of code however the formatter has broken its lines. */
const patternOf = (code: string): RegExp =>
  new RegExp([...code.replace(/\s/g, '')].map(character => character.replace(/\W/, '\\$&')).join('\\s*'), 'g')

/** Returns the file's text with the mutation applied. Throws unless each text to replace occurs exactly once. */
export function applyMutation(text: string, path: string, { file, replace }: SourceChange): string {
  const replacements = replace.filter(([, , otherFile]) => (otherFile ?? file) === path)
  return replacements.reduce((before, [from, to]) => {
    const occurrences = before.match(patternOf(from))?.length ?? 0
    if (occurrences !== 1) throw new Error(`${path} has this ${occurrences} times, and must have it once:\n${from}`)
    return before.replace(patternOf(from), () => to)
  }, text)
}

/** Writes the mutated runner to `outfile` and returns the module's URL. */
export async function bundleRunner(
  runner: keyof typeof runners,
  outfile: string,
  change: SourceChange
): Promise<string> {
  const pendingFiles = new Set(changedFilesOf(change))
  const mutationPlugin: Plugin = {
    name: 'mutation',
    setup: ({ onLoad }) => {
      // The filters match only the mutated files, because esbuild calls back into this process for every match.
      for (const path of pendingFiles)
        onLoad({ filter: pathPattern(`/${path.replaceAll('.', '[.]')}`) }, ({ path: absolute }) => {
          if (absolute !== join(root, path)) return undefined
          pendingFiles.delete(path)
          return { contents: applyMutation(readFileSync(absolute, 'utf8'), path, change), loader: 'ts' }
        })
    }
  }
  await build({
    entryPoints: [`${root}${runners[runner]}`],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    external: ['just-bash', 'piscina'],
    logLevel: 'silent',
    plugins: [mutationPlugin],
    // Files that are located relative to a module must resolve to the build output, and not to the bundle's temporary
    // directory.
    define: {
      'import.meta.url': JSON.stringify(pathToFileURL(`${root}dist/lib/hosts/simulator/node/bundled.js`).href)
    },
    banner: {
      js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.filename);"
    }
  })
  if (pendingFiles.size > 0) throw new Error(`the runner ${runner} does not load ${[...pendingFiles].join()}`)
  return pathToFileURL(outfile).href
}
