// Keeps rarely needed modules out of the bundles of threads and programs. Each is built once, as a separate file, and
// loaded on demand.
//
// These modules are:
// - the I/O ports that a bundle's actors do not declare, in case an actor that joins the thread later needs them
// - the API server and the stand-in images, in bundles that import them only to parse a flag
// - the code that reads and restores an export
// - the code that injects faults, measures the first write after a fault, exposes faults as objects, runs the
//   dashboard's experiments, changes nodes, moves the clocks of programs, routes their connections, and lists the
//   targets for Prometheus

import { readFileSync } from 'node:fs'
import type { Plugin } from 'esbuild'
import { load } from '../../actors/catalog.js'
import { pathPattern } from '../paths.js'

/** Maps the name of each separate file to its source module. */
export const lazyModules = {
  ports: 'lib/hosts/threads/io-port-adapters.ts',
  server: 'lib/kubernetes/apiserver/index.ts',
  images: 'lib/containers/images/index.ts',
  exports: 'lib/tools/exports/node/index.ts',
  faults: 'lib/hosts/threads/faults/fault-injector-driver.ts',
  objects: 'lib/hosts/threads/kabuki-api-objects/api-group.ts',
  experiments: 'lib/hosts/threads/control/experiments.ts',
  'first-write': 'lib/hosts/threads/control/write-recovery-time.ts',
  followers: 'lib/hosts/threads/control/clock-follower-coordinator.ts',
  'program-routes': 'lib/hosts/threads/control/program-routes.ts',
  nodes: 'lib/hosts/threads/control/add-remove-nodes.ts',
  'scrape-targets': 'lib/hosts/threads/control/scrape-targets.ts'
} as const

/** The pattern that matches the import specifier of each of these modules. */
const lazyImports: readonly (readonly [RegExp, keyof typeof lazyModules])[] = [
  [/^\.\/io-port-adapters\.js$/, 'ports'],
  [/\/apiserver\/index\.js$/, 'server'],
  [/\/containers\/images\/index\.js$/, 'images'],
  [/\/tools\/exports\/node\/index\.js$/, 'exports'],
  [/\/faults\/fault-injector-driver\.js$/, 'faults'],
  [/\/kabuki-api-objects\/api-group\.js$/, 'objects'],
  [/^\.\/experiments\.js$/, 'experiments'],
  [/^\.\/write-recovery-time\.js$/, 'first-write'],
  [/^\.\/clock-follower-coordinator\.js$/, 'followers'],
  [/^\.\/program-routes\.js$/, 'program-routes'],
  [/^\.\/add-remove-nodes\.js$/, 'nodes'],
  [/^\.\/scrape-targets\.js$/, 'scrape-targets']
]

const portLoader = /^( *'?([\w-]+)'?: (?:\w+\(\s*)?)async \(\) => \(await import\('[^']+'\)\)\.\w+(?:\(\))?/gm

/** A bundle names its actors in a query, as in `io-port-adapters.ts?store,apiserver`, to include their I/O ports. */
export const lazyModulesPlugin: Plugin = {
  name: 'lazy-modules',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: pathPattern('/lib/hosts/threads/io-port-adapters[.]ts') }, async ({ path, suffix }) => {
      const actors = await Promise.all((suffix.match(/[^?,]+/g) ?? []).map(load))
      const usedPorts = new Set(actors.flatMap(({ ports = [] }) => ports.map(({ name }) => name)))
      const text = readFileSync(path, 'utf8')
      const unmatched = /^.*await import\(.*$/m.exec(text.replace(portLoader, ''))
      if (unmatched !== null)
        throw new Error(`every thread would hold this port; write it as the others are: ${unmatched[0].trim()}`)
      const contents = text.replace(portLoader, (line: string, before: string, kind: string) =>
        usedPorts.has(kind) ? line : `${before}async () => (await import('./io-port-adapters.js')).ports['${kind}']()`
      )
      return { contents, loader: 'ts' }
    })
    for (const [filter, file] of lazyImports)
      onResolve({ filter }, ({ kind }) =>
        kind === 'dynamic-import' ? { path: `./${file}.js`, external: true } : undefined
      )
  }
}
