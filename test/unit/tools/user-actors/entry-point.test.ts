// Tests the stable interface of `kabuki/actors`: its names, and what its types accept. The second test is checked by
// the compiler.

import { readFileSync } from 'node:fs'
import t from 'tap'
import * as entryPoint from '../../../../lib/tools/user-actors/entry-point/index.js'
import {
  type Actor,
  type Address,
  ask,
  type Context,
  type Facts,
  type Flow,
  record,
  refuse,
  start
} from '../../../../lib/tools/user-actors/entry-point/index.js'

t.test('kabuki/actors exports exactly its released names', async t => {
  t.strictSame(Object.keys(entryPoint), [
    'ask',
    'defineController',
    'defineSystem',
    'doubt',
    'record',
    'refuse',
    'sleep',
    'start',
    'until'
  ])
  const declared = readFileSync(
    new URL('../../../../lib/tools/user-actors/entry-point/index.d.ts', import.meta.url),
    'utf8'
  )
  const types = [...declared.matchAll(/^export (?:type )?\{(.*)\}/gm)]
    .flatMap(([, names]) => names.match(/\b[A-Z]\w+/g) ?? [])
    .sort()
  t.strictSame(
    types,
    'Actor Address Client Context Controller Facts Flow KubernetesObject Outcome Refusal System'.split(' ')
  )
})

t.test('messages, replies, arguments and timers are type-checked', async t => {
  interface Store {
    put(body: { value: number }): void
    get(): number
  }
  const store: Actor<Store, { peer: Address<Store> }, { value: number }, 'tick'> = {
    init: (_ctx, _args, saved) => ({ value: 0, ...saved }),
    on: {
      put(ctx, state, { value }) {
        ctx.run(client(ctx, ctx.self))
        // @ts-expect-error: there is no such timer.
        ctx.timer('tock', 1)
        // @ts-expect-error: it is no part of the state.
        ctx.save({ other: 1 })
        state.value = value
      },
      // @ts-expect-error: the answer is a number.
      get: ctx => (ctx.random() < 0.5 ? refuse('busy') : 'one')
    }
  }
  function* client(ctx: Context, to: Address<Store>): Flow {
    const outcome = yield* record({ read: 'x' }, ask(to, 100, 'get'))
    if (outcome.ok === true) ctx.show({ value: outcome.value satisfies number })
    // @ts-expect-error: there is no such message.
    yield* ask(to, 100, 'remove')
    // @ts-expect-error: its body is another.
    ctx.tell(to, 'put', { value: 'one' })
  }
  // @ts-expect-error: that address accepts other messages.
  start(store, { peer: 'a/lock' as Address<{ acquire(): void }> })
  // @ts-expect-error: it needs its arguments.
  start(store)
  t.strictSame(start(store, { peer: 'b/store' }), { actor: store, args: { peer: 'b/store' } })
})

t.test('programs that treat published state values as scalars still compile', async t => {
  const facts: Facts = { 'a/x': { n: 1, log: [1] } }
  const n: string | number | boolean | undefined = facts['a/x']?.n
  const log: readonly number[] = facts['a/x']?.log ?? []
  t.strictSame([n, facts['a/x']?.n === 1, Number(facts['a/x']?.n), log], [1, true, 1, [1]])
})
