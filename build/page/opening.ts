// Opening: plays the playground until its stores have a leader, and prints which modules that took, as JSON. What it did without comes to a browser
// later: those first milliseconds are shown in slow motion, so there are seconds for it.
//
// A process of its own: modules run once a process, and what they call of each other while they load counts too.

import { readFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { fileURLToPath } from 'node:url'

/** Paths of modules in `dist`. */
export interface Opening {
  /** All that a simulated cluster is made of. */
  readonly loaded: readonly string[]
  /** Those of which something was called. */
  readonly called: readonly string[]
  /** Of those the functions that nobody called, by where they begin and end in the text. */
  readonly idle: Readonly<Record<string, readonly (readonly [number, number])[]>>
}

/** Functions that were not called yet, by module and by where they begin. Later answers leave out what was not called since. */
const idle = new Map<string, Map<number, readonly [number, number]>>()

const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })

const { find, loadAll } = await import('../../actors/roster.js')
const { defaultShape, plan, simulatedGround } = await import('../../lib/plan/index.js')
const { Conductor, playgroundShape, seedDefault } = await import('../../lib/page/playground/index.js')
await loadAll()
const loading = await calls()
const names = new Map<string, ReadonlySet<string>>()
for (const path of loading.keys()) names.set(path, new Set(Object.keys(await import(path))))

const cast = {
  supervisor: find('supervisor'),
  resources: new Map([['schemas.json', new Uint8Array(readFileSync(new URL('../../resources/schemas.json', import.meta.url)))]]),
  machines: plan({ ...defaultShape, ...playgroundShape }, simulatedGround).machines
}
let isElected = false
const audience = {
  batch() {},
  paced() {},
  told() {},
  did() {
    isElected = true
  },
  answered() {}
}
const conductor = new Conductor(cast, { seed: seedDefault, deeds: [], at: { words: 'became leader' } }, audience)
while (!isElected) {
  conductor.advance(0, () => false)
  conductor.taken()
}
const playing = await calls()

// While it loads a module calls what others export, and functions of its own, which are not asked for again.
const called = [...loading.keys()].filter(
  path => (playing.get(path) ?? []).length > 0 || loading.get(path)?.some(name => names.get(path)?.has(name))
)
const ranges = Object.fromEntries(called.map(path => [path, [...(idle.get(path)?.values() ?? [])]]))
process.stdout.write(JSON.stringify({ loaded: [...loading.keys()], called, idle: ranges } satisfies Opening))

/** The functions that were called since it was last asked, by the module that has them. */
async function calls(): Promise<Map<string, readonly string[]>> {
  const root = new URL('../../', import.meta.url).href
  const { result } = await session.post('Profiler.takePreciseCoverage')
  const ours = result.filter(({ url }) => url.startsWith(`${root}lib/`) || url.startsWith(`${root}actors/`))
  return new Map(
    ours.map(({ url, functions }) => {
      const own = functions.filter(({ ranges: [range] }) => range !== undefined && range.count > 0 && range.startOffset > 0)
      const path = fileURLToPath(url)
      const others = idle.get(path) ?? new Map()
      idle.set(path, others)
      for (const { startOffset, endOffset, count } of functions.flatMap(({ ranges }) => ranges)) {
        if (count === 0) others.set(startOffset, [startOffset, endOffset])
        else others.delete(startOffset)
      }
      return [path, own.map(({ functionName }) => functionName)]
    })
  )
}
