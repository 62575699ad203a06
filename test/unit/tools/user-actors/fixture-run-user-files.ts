// Compiles and runs user files in the same way as `kabuki sim`.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { supervisorOf } from '../../../../actors/supervisor.js'
import { type LoadedSystem, loadSystem, simulate } from '../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'

const root = mkdtempSync(path.join(tmpdir(), 'kabuki-systems-'))
process.once('exit', () => rmSync(root, { recursive: true, force: true }))

/** This import has no newline, so that the first line of a test's source text is still line 1. */
export const actorsImport = `import { ask, defineSystem, doubt, record, refuse, sleep, start, until } from 'kabuki/actors';`

/** Writes `simulate-user-actors.ts`, and the other files beside it. */
export function writeSystemFile(text: string | Uint8Array, others: Readonly<Record<string, string>> = {}): string {
  const folder = mkdtempSync(path.join(root, 'system-'))
  for (const [name, content] of Object.entries({ 'system.ts': text, ...others })) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true })
    writeFileSync(path.join(folder, name), content)
  }
  return path.join(folder, 'system.ts')
}

export const loadSource = async (...files: Parameters<typeof writeSystemFile>): Promise<LoadedSystem> =>
  loadSystem(await importCompiled(compile(writeSystemFile(...files))))

export const simulateSeed = (system: LoadedSystem, seed = 1, options: Parameters<typeof simulate>[3] = {}) =>
  simulate(system, supervisorOf, seed, options)

/** Removes the path of the test's temporary folder from a message. */
export const stripTempDir = (text: string): string => text.replace(/\S*kabuki-systems-\w+\/system-\w+\//g, '')

/**
 * The source of a system with a register at a/store and two clients. Unless `saves` is set, the register loses its
 * value when it dies.
 */
export const registerSource = ({
  saves,
  faults,
  padding = 0
}: {
  saves: boolean
  faults: readonly string[]
  padding?: number
}): string => `${actorsImport}
  const store = {
    init: (ctx, args, saved) => ({ value: null, ...saved }),
    on: {
      put(ctx, state, value) { state.value = value; ${saves ? `ctx.save({ value, padding: ' '.repeat(${padding}) })` : ''} },
      get: (ctx, state) => state.value
    }
  }
  function* work(ctx) {
    for (;;) {
      yield* sleep(50 + 100 * ctx.random())
      const value = ctx.random()
      yield* record({ read: 'x' }, ask('a/store', 200, 'get'))
      yield* record({ write: 'x', value }, ask('a/store', 200, 'put', value))
    }
  }
  const client = { init: ctx => ctx.run(work(ctx)), on: {} }
  export default defineSystem({
    machines: { a: { store: start(store) }, b: { one: start(client), two: start(client) } },
    faults: ${JSON.stringify(faults)}, forMs: 3000, settleMs: 1000
  })`
