// Tests `until`, and arrays and objects in `ctx.show`, in the simulator and on threads.

import t from 'tap'
import { catalogUrl } from '../../../../lib/hosts/threads/index.js'
import { loadSystem } from '../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'
import { runOnThreads } from '../../../../lib/tools/user-actors/threads/index.js'
import { actorsImport, loadSource, simulateSeed, stripTempDir, writeSystemFile } from './fixture-run-user-files.js'

/** Builds a system with one actor at a/x, which runs `main`. `main` is on line 2. */
const systemOf = (main: string, on = '', fields = ''): string => `${actorsImport}
  function* main(ctx, state) { ${main} }
  const actor = { init(ctx) { const state = { n: 0 }; ctx.run(main(ctx, state)); return state }, on: { ${on} } }
  export default defineSystem({ machines: { a: { x: start(actor) } }, faults: [], forMs: 100, settleMs: 1000, ${fields} })`

/**
 * Runs the system in the simulator and on threads until the actor publishes the fact `result`, and returns its JSON
 * from each run.
 */
async function resultsOf(main: string, on = ''): Promise<(string | undefined)[]> {
  const compiled = compile(
    writeSystemFile(systemOf(main, on, `always: { runs: facts => facts['a/x'].result === undefined }`))
  )
  const system = loadSystem(await importCompiled(compiled))
  const { signal } = new AbortController()
  const real = await runOnThreads({
    system,
    compiled,
    catalogUrl,
    seed: 1,
    schedule: [],
    settleMs: 20_000,
    signal,
    onEvent() {}
  })
  return [simulateSeed(system), real].map(({ verdict }) =>
    stripTempDir(verdict.failure?.excerpt ?? '').replace('a/x  result=', '')
  )
}

const rows: readonly (readonly [title: string, main: string, on: string, result: unknown])[] = [
  [
    'a true condition does not end the turn, and a false one times out',
    `ctx.tell(ctx.self, 'add')
    const first = [yield* until(() => true, 50), state.n], beganMs = ctx.nowMs
    ctx.show({ result: [...first, yield* until(() => false, 50), ctx.nowMs - beganMs >= 49] })`,
    'add(ctx, state) { state.n++ }',
    [true, 0, false, true]
  ],
  [
    'a condition that holds for one turn is not missed, and its timeout is cancelled',
    `for (let i = 0; i < 3; i++) ctx.tell(ctx.self, 'add')
    const result = [yield* until(() => state.n === 2, 300), state.n]
    result.push(yield* until(() => false, 400), state.n)
    ctx.show({ result })`,
    'add(ctx, state) { state.n++ }',
    [true, 2, false, 3]
  ],
  [
    'the save and the response of the waking turn come first, and a handler keeps its own response',
    `const result = []
    const note = function* (type) { result.push((yield* ask(ctx.self, 5000, type)).value) }
    ctx.run(note('wait'))
    ctx.run(note('add'))
    yield* until(() => result.length === 2, 5000)
    ctx.show({ result })`,
    `add(ctx, state) { state.n++; ctx.save(state); return 'added' }, *wait(ctx, state) { yield* until(() => state.n > 0, 5000); return 'woken' }`,
    ['added', 'woken']
  ],
  [
    'one flow wakes another, and each checks its condition again',
    `const result = []
    const take = function* (name, n) { if (yield* until(() => state.n === n, 200)) { state.n++; result.push(name) } }
    for (const [name, n] of [['second', 2], ['first', 1], ['too late', 1]]) ctx.run(take(name, n))
    yield* sleep(1)
    state.n = 1
    yield* sleep(300)
    ctx.show({ result })`,
    '',
    ['first', 'second']
  ]
]

for (const [title, main, on, result] of rows)
  t.test(title, async t => t.strictSame(await resultsOf(main, on), [JSON.stringify(result), JSON.stringify(result)]))

t.test('coroutines that wake each other forever are reported, in the simulator and on threads', async t => {
  const main = `const play = function* (n) { for (;;) { yield* until(() => state.n === n, 100); state.n = 1 - n } }; ctx.run(play(1)); yield* play(0)`
  const [simulated, real] = await resultsOf(main)
  t.match(simulated, /^a\/x, in init, kept the system busy/)
  t.match(real, /^a\/x, in init, woke its own flows over 20000 times in a row at system.ts:2/)
})

t.test('finished `until` and `sleep` calls do not count towards the limit on coroutines', async t => {
  const main = `for (let i = 0; i < 11000; i++) { yield* until(() => false, 1); yield* sleep(1) } ctx.show({ done: true })`
  const system = await loadSource(
    systemOf(main, '', `settleMs: 60000, eventually: { done: facts => facts['a/x'].done === true }`)
  )
  t.strictSame(simulateSeed(system).verdict, { operations: 0 })
})

t.test(
  'arrays and objects published with `ctx.show` reach invariants as frozen copies, and the trace as JSON text',
  async t => {
    const main = `const log = []
    for (const step of [() => {}, () => log.push({ term: 1 }), () => {}, () => log[0].term++]) {
      step()
      ctx.show({ log, leader: null, n: 1, absent: undefined })
    }
    log.length = 0`
    const holds = `({ 'a/x': { log, leader } }) => log[0].term === 2 && leader === null && Object.isFrozen(log[0])`
    const traced: unknown[] = []
    const record = record =>
      void (record.what === 'actor' && record.facts.log !== undefined && traced.push(record.facts))
    const { verdict } = simulateSeed(await loadSource(systemOf(main, '', `eventually: { it: ${holds} }`)), 1, {
      observer: { record }
    })
    t.strictSame(verdict, { operations: 0 })
    t.strictSame(
      traced,
      ['[]', '[{"term":1}]', '[{"term":2}]'].map(log => ({ log, leader: 'null', n: 1 }))
    )
  }
)

t.test('an invariant cannot modify the state that an actor published', async t => {
  const system = await loadSource(
    systemOf('ctx.show({ log: [2, 1] })', '', `always: { it: facts => facts['a/x'].log.sort()[0] === 1 }`)
  )
  t.match(
    stripTempDir(simulateSeed(system).verdict.failure?.excerpt ?? ''),
    /^“always: it” changed a fact .* at system.ts:4\. .* copy an array/
  )
})
