// Keeps rarely needed modules out of the bundles of threads and programs. Each is built once, as a separate file, and
// loaded on demand.
//
// These modules are:
// - the I/O ports that a bundle's actors do not declare, in case an actor that joins the thread later needs them
// - the API server and the stand-in images, in bundles that import them only to parse a flag
// - the code that injects faults, measures the first write after a fault, exposes faults as objects, runs the
//   dashboard's experiments, changes nodes, and moves the clocks of programs

import { readFileSync } from 'node:fs'
import type { Plugin } from 'esbuild'
import { load } from '../../actors/catalog.js'

/** Maps the name of each separate file to its source module in `dist`. */
export const lazyModules = {
  ports: 'lib/cluster/io-port-adapters.js',
  server: 'lib/kubernetes/apiserver/index.js',
  images: 'lib/containers/images/index.js',
  faults: 'lib/cluster/faults/fault-injector-driver.js',
  objects: 'lib/cluster/kabuki-api-objects/api-group.js',
  experiments: 'lib/cluster/control/experiments.js',
  'first-write': 'lib/cluster/control/write-recovery-time.js',
  followers: 'lib/cluster/control/clock-follower-coordinator.js',
  nodes: 'lib/cluster/control/add-remove-nodes.js'
} as const

/** The pattern that matches the import specifier of each of these modules. */
const lazyImports: readonly (readonly [RegExp, keyof typeof lazyModules])[] = [
  [/^\.\/io-port-adapters\.js$/, 'ports'],
  [/\/apiserver\/index\.js$/, 'server'],
  [/\/containers\/images\/index\.js$/, 'images'],
  [/\/faults\/fault-injector-driver\.js$/, 'faults'],
  [/\/kabuki-api-objects\/api-group\.js$/, 'objects'],
  [/^\.\/experiments\.js$/, 'experiments'],
  [/^\.\/write-recovery-time\.js$/, 'first-write'],
  [/^\.\/clock-follower-coordinator\.js$/, 'followers'],
  [/^\.\/add-remove-nodes\.js$/, 'nodes']
]

const portLoader = /^( *'?([\w-]+)'?: .*?)async \(\) => \(await import\('[^']+'\)\)\.\w+(?:\(\))?/gm

/** `actors` are the actors that run in the bundle. */
export async function lazyModulesPlugin(actors: readonly string[]): Promise<Plugin> {
  const portLists = await Promise.all(actors.map(async actor => (await load(actor)).ports ?? []))
  const usedPorts = new Set(portLists.flat().map(({ name }) => name))
  return {
    name: 'apart',
    setup({ onLoad, onResolve }) {
      onLoad({ filter: /\/lib\/cluster\/io-port-adapters\.js$/ }, ({ path }) => {
        const text = readFileSync(path, 'utf8')
        const unmatched = /^.*await import\(.*$/m.exec(text.replace(portLoader, ''))
        if (unmatched !== null)
          throw new Error(`every thread would hold this port; write it in one line, as the others are: ${unmatched[0].trim()}`)
        const contents = text.replace(portLoader, (line: string, before: string, kind: string) =>
          usedPorts.has(kind) ? line : `${before}async () => (await import('./io-port-adapters.js')).ports['${kind}']()`
        )
        return { contents }
      })
      for (const [filter, file] of lazyImports)
        onResolve({ filter }, ({ kind }) => (kind === 'dynamic-import' ? { path: `./${file}.js`, external: true } : undefined))
    }
  }
}
