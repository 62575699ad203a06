// Bundles a runner and its imports from source into one module, and applies a mutation while the files are loaded.

import { readFileSync } from 'node:fs'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'
import type { Animal } from './animal.js'
import { runners } from './habitats.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))

type Change = Pick<Animal, 'file' | 'replace'>

export const filesOf = ({ file, replace }: Change): ReadonlySet<string> => new Set(replace.map(([, , other]) => other ?? file))

/** Returns the file's text with the mutation applied. Throws unless each text to replace occurs exactly once. */
export function mutated(text: string, path: string, { file, replace }: Change): string {
  const own = replace.filter(([, , other]) => (other ?? file) === path)
  return own.reduce((before, [from, to]) => {
    const places = before.split(from).length - 1
    if (places !== 1) throw new Error(`${path} has this ${places} times, and must have it once:\n${from}`)
    return before.replace(from, () => to)
  }, text)
}

/** Writes the mutated runner to `outfile` and returns the module's URL. */
export async function bundleRunner(runner: keyof typeof runners, outfile: string, change: Change): Promise<string> {
  const left = new Set(filesOf(change))
  const mutation: Plugin = {
    name: 'mutation',
    setup: ({ onLoad }) => {
      // The filters match only the mutated files, because esbuild calls back into this process for every match.
      for (const path of left)
        onLoad({ filter: new RegExp(`/${path.replaceAll('.', '\\.')}$`) }, ({ path: absolute }) => {
          if (absolute !== root + path) return undefined
          left.delete(path)
          return { contents: mutated(readFileSync(absolute, 'utf8'), path, change), loader: 'ts' }
        })
    }
  }
  await build({
    entryPoints: [`${root}${runners[runner]}`],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    external: ['just-bash', 'piscina'],
    logLevel: 'silent',
    plugins: [mutation],
    // Files that are located relative to a module must resolve to the build output, and not to the bundle's temporary directory.
    define: { 'import.meta.url': JSON.stringify(pathToFileURL(`${root}dist/lib/simulation/node/bundled.js`).href) },
    banner: { js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.filename);" }
  })
  if (left.size > 0) throw new Error(`the runner ${runner} does not load ${[...left].join()}`)
  return pathToFileURL(outfile).href
}
