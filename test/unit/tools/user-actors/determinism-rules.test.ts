// Tests the error for a broken rule: one message that names the actor, what it was handling, the line, and what to do
// instead.

import t from 'tap'
import { actorsImport, loadSource, simulateSeed, stripTempDir } from './fixture-run-user-files.js'

/** Builds a system with `top` on line 1 and the handler on line 2. The actor b/client calls the handler once. */
const systemOf = (handler: string, top = '', fields = ''): string => `${actorsImport} ${top}
  const server = { init: () => ({}), timers: { tick: ctx => ctx.timer('tick', 0) }, on: { echo() {}, ${handler} } }
  const client = { init: ctx => ctx.run(function* () { ctx.show(yield* ask('a/server', 100, 'go', { list: [1] })) }()), on: {} }
  export default defineSystem({ machines: { a: { server: start(server) }, b: { client: start(client) } }, faults: [], ${fields} })`

const violations: readonly (readonly [handler: string, said: string, top?: string])[] = [
  [
    'go: () => Date.now()',
    'read the real clock (Date.now) at system.ts:2. An actor can only read its machine’s clock: use ctx.nowMs.'
  ],
  ['go() { new Date(0); new Date() }', 'read the real clock (new Date()) at system.ts:2.'],
  ['go: () => now()', 'read the real clock (Date.now) at system.ts:2.', 'const { now } = Date'],
  ['go: () => globalThis.performance.now()', 'read the real clock (performance.now) at system.ts:2.'],
  [
    'go() { try { roll() } catch {} }',
    'used real randomness (Math.random) at system.ts:1, from system.ts:2.',
    'const roll = () => Math.random()'
  ],
  ['go() { setTimeout(() => {}, 1) }', 'used a real timer (setTimeout) at system.ts:2.'],
  ['go() { if (process.env.DEBUG) {} }', 'accessed the host (process.env) at system.ts:2.'],
  ['async go() { await 1 }', 'called an async function at system.ts:2. A turn cannot wait for a promise'],
  ['go() { later() }', 'called an async function at system.ts:1, from system.ts:2.', 'const later = async () => ({})'],
  ['go: () => new Promise(() => {})', 'used a promise (Promise) at system.ts:2.'],
  [
    'go: () => ({ all: [new Map()] })',
    'answered with an instance of Map in all[0]. Only plain data can leave an actor'
  ],
  [`go: ctx => ctx.tell(ctx.self, 'echo', { f() {} })`, 'sent echo to a/server with a function in f at system.ts:2.'],
  ['go(ctx, state) { state.me = state; ctx.save(state) }', 'called ctx.save with an object that contains itself'],
  ['go: ctx => ctx.show({ share: 0 / 0 })', 'called ctx.show with NaN in share at system.ts:2.'],
  ['go: ctx => ctx.show([])', 'showed [] at system.ts:2. Facts must be an object'],
  [
    'go(ctx) { ctx.show({ all: {} }); ctx.show({ all: new Map() }) }',
    'called ctx.show with an instance of Map in all at system.ts:2.'
  ],
  [
    'go: ctx => ctx.show({ list: Array(8192).fill(0) })',
    'showed list with 16385 characters of JSON at system.ts:2. An array or object in ctx.show can have at most 16384'
  ],
  [
    `*go() { yield* sleep(1); console.log('so far', { n: 1 }); throw new Error('no') }`,
    'threw Error: no at system.ts:2. An actor must not throw: to reject a request, return refuse(…).\nIt logged: so far {"n":1}'
  ],
  [
    'go() { for (;;) try { while (true); } catch {} }',
    'did not return within 5 million steps at system.ts:2. A turn must return'
  ],
  [
    'go: () => both(60)',
    'did not return within 5 million steps at system.ts:1.',
    'const both = n => n && both(n - 1) + both(n - 1)'
  ],
  [
    `go(ctx) { for (;;) ctx.tell(ctx.self, 'echo') }`,
    'sent, saved, showed or logged over 2000 times in one turn at system.ts:2.'
  ],
  ['*go() { yield sleep(1) }', 'yielded a flow. Write yield* (with the star)'],
  [
    '*go() { yield* until(() => false) }',
    'called until without a condition or a timeout at system.ts:2. Write until(() => condition, '
  ],
  ['*go() { yield* until(true, 10) }', 'called until without a condition or a timeout at system.ts:2.'],
  [
    '*go() { yield* until(() => {}, 10) }',
    'waited for a condition that returned undefined at system.ts:2. A condition must return true'
  ],
  ['*go() { yield* until(() => Date.now() > 0, 10) }', 'read the real clock (Date.now) at system.ts:2.'],
  [
    `*go(ctx, state) { ctx.tell(ctx.self, 'set'); yield* until(() => state.n ?? false, 10) }, set(ctx, state) { state.n = 1 }`,
    'waited for a condition that returned 1 at system.ts:2.'
  ],
  ['go(ctx) { for (;;) ctx.run(until(() => false, 10)) }', 'has over 10000 waiting flows at system.ts:2.'],
  ['*go() { yield* sleep() }', 'slept for undefined.'],
  [`*go(ctx) { yield* ask(ctx.self, 'echo') }`, 'asked a/server with a timeout of echo.'],
  ['go() { count++ }', 'changed the module-level variable count. Actors share nothing', 'let count = 0'],
  ['go() { all.seen.push(1) }', 'changed a module-level object (', 'const all = { seen: [] }'],
  ['go() { seen.add(1) }', 'changed a module-level Set at system.ts:2.', 'export const seen = new Set()'],
  [
    `go: ctx => ctx.tell('a/sever', 'echo')`,
    'sent echo to a/sever, where there is no actor, at system.ts:2. The addresses are a/server, b/client.'
  ],
  [
    `go: ctx => ctx.tell(ctx.self, 'ecko')`,
    'sent ecko to a/server, which has no such handler, at system.ts:2. It handles echo, go.'
  ],
  [
    `go: ctx => ctx.timer('tock', 1)`,
    'named a timer tock, which it does not have, at system.ts:2. Its timers are tick.'
  ],
  [`*go() { yield* record({ write: 'x' }, sleep(1)) }`, 'recorded {"write":"x"}. Write record(']
]

t.test('a rule violation in a handler is reported with the actor, the message and the line', async t => {
  for (const [handler, message, top] of violations) {
    const { failure } = simulateSeed(await loadSource(systemOf(handler, top))).verdict
    const expected = `a/server, handling go from b/client, ${message}`
    t.equal(stripTempDir(failure?.excerpt ?? 'nothing').slice(0, expected.length), expected, handler)
  }
})

t.test('an actor system that is never idle fails the simulation', async t => {
  for (const handler of [`go: ctx => ctx.timer('tick', 0)`, `go: ctx => ctx.tell(ctx.self, 'go')`])
    t.match(
      simulateSeed(await loadSource(systemOf(handler))).verdict.failure?.excerpt,
      /^a\/server, .* kept the system busy: .* Let time pass/
    )
})

t.test("a rule violation in an invariant is reported with the invariant's name", async t => {
  const table = [
    [
      `facts => facts['b/client'].a.b`,
      /^“always: it” threw TypeError: .* at system.ts:4\. An invariant must not throw/
    ],
    [
      `facts => !facts['b/clint']?.ok`,
      /^“always: it” read the facts of b\/clint, where there is no actor, at system.ts:4/
    ],
    ['() => {}', /^“always: it” returned undefined\. An invariant must return true or false/]
  ] as const
  for (const [invariant, message] of table)
    t.match(
      stripTempDir(
        simulateSeed(await loadSource(systemOf('go() {}', '', `always: { it: ${invariant} }`))).verdict.failure
          ?.excerpt ?? ''
      ),
      message
    )
})

t.test('actors share neither message objects nor module-level variables', async t => {
  const system = await loadSource(`${actorsImport}
    const next = (count => () => ++count)(0)
    const server = { init() { next() }, on: { add(ctx, state, list) { list.push(next()); return list } } }
    function* work(ctx) {
      const list = [next()]
      ctx.tell('a/server', 'add', list)
      list.push('late')
      ctx.show({ said: JSON.stringify([list, (yield* ask('a/server', 100, 'add', list)).value]) })
    }
    const client = { init: ctx => ctx.run(work(ctx)), on: {} }
    export default defineSystem({
      machines: { a: { server: start(server), client: start(client) } }, faults: [],
      eventually: { it: facts => facts['a/client'].said === '[[1,"late"],[1,"late",3]]' }
    })`)
  for (const seed of [1, 2, 3]) t.strictSame(simulateSeed(system, seed).verdict, { operations: 0 })
})
