// Apart: what the bundle of a thread or a program does without until it is asked for. Then it comes from a file beside, which is there once for all.
//
// Those are the host's ports that its actors do not name, for an actor that comes into the thread later; the API server's rules and the stand-ins'
// images where only a flag needs them; and what injects faults, measures the first write after them, shows them as objects, runs the page's
// experiments, changes nodes and moves the clocks of programs.

import { readFileSync } from 'node:fs'
import type { Plugin } from 'esbuild'
import { load } from '../../actors/roster.js'

/** Files beside the bundles, and what each has, in `dist`. */
export const filesApart = {
  ports: 'lib/cluster/ports.js',
  server: 'lib/kubernetes/apiserver/index.js',
  images: 'lib/containers/images/index.js',
  faults: 'lib/cluster/faults/driver.js',
  objects: 'lib/cluster/objects/objects.js',
  experiments: 'lib/cluster/control/experiments.js',
  'first-write': 'lib/cluster/control/first-write.js',
  followers: 'lib/cluster/control/followers.js',
  nodes: 'lib/cluster/control/nodes.js'
} as const

/** How each is named where it is imported. */
const importsApart: readonly (readonly [RegExp, keyof typeof filesApart])[] = [
  [/^\.\/ports\.js$/, 'ports'],
  [/\/apiserver\/index\.js$/, 'server'],
  [/\/containers\/images\/index\.js$/, 'images'],
  [/\/faults\/driver\.js$/, 'faults'],
  [/\/objects\/objects\.js$/, 'objects'],
  [/^\.\/experiments\.js$/, 'experiments'],
  [/^\.\/first-write\.js$/, 'first-write'],
  [/^\.\/followers\.js$/, 'followers'],
  [/^\.\/nodes\.js$/, 'nodes']
]

const portLoader = /^( *'?([\w-]+)'?: .*?)async \(\) => \(await import\('[^']+'\)\)\.\w+(?:\(\))?/gm

/** `actors`: those that run there. */
export async function apart(actors: readonly string[]): Promise<Plugin> {
  const named = await Promise.all(actors.map(async actor => (await load(actor)).ports ?? []))
  const own = new Set(named.flat().map(({ name }) => name))
  return {
    name: 'apart',
    setup({ onLoad, onResolve }) {
      onLoad({ filter: /\/lib\/cluster\/ports\.js$/ }, ({ path }) => {
        const text = readFileSync(path, 'utf8')
        const odd = /^.*await import\(.*$/m.exec(text.replace(portLoader, ''))
        if (odd !== null) throw new Error(`every thread would hold this port; write it in one line, as the others are: ${odd[0].trim()}`)
        const contents = text.replace(portLoader, (line: string, before: string, kind: string) =>
          own.has(kind) ? line : `${before}async () => (await import('./ports.js')).ports['${kind}']()`
        )
        return { contents }
      })
      for (const [filter, file] of importsApart)
        onResolve({ filter }, ({ kind }) => (kind === 'dynamic-import' ? { path: `./${file}.js`, external: true } : undefined))
    }
  }
}
