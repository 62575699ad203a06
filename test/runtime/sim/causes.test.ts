// Causes: what an actor does comes of what it was told, also after a timer, in an actor that it starts, and when several things come at once.

import t from 'tap'
import { ask, sleep } from '../../../lib/runtime/actor/index.js'
import { World } from '../../../lib/runtime/sim/index.js'

const hearer = { name: 'hearer', init: () => undefined, on: { hear: () => undefined, wait: () => sleepy() } }
function* sleepy() {
  yield* sleep('real', 50)
  return 'late'
}

const hears = 'm2/hearer'

/** Does what a message names, and tells `hear` as it does. */
const doer = {
  name: 'doer',
  init: () => ({ waiting: undefined }),
  on: {
    soon: ctx => ctx.timer('soon', 'real', 20),
    late: ctx => ctx.timer('soon', 'real', 5_000),
    clock: ctx => ctx.timer('clock', 'real', 10),
    spawn: ctx => void ctx.spawn('child', child, undefined, { thread: 'm1/elsewhere' }),
    *sleep() {
      yield* sleep('real', 20)
      yield* ask(hears, 1_000, 'hear', 'slept')
      return 'done'
    },
    *both() {
      const answer = yield* ask(hears, 1_000, 'wait')
      return answer.value
    },
    defer(ctx, state) {
      state.waiting = ctx.defer()
      return state.waiting
    },
    release(ctx, { waiting }) {
      ctx.answer(waiting, 'released')
    }
  },
  timers: {
    soon: ctx => ctx.tell(hears, 'hear', 'soon'),
    clock(ctx) {
      ctx.timer('clock', 'real', 10)
      ctx.tell(hears, 'hear', 'tick')
    }
  }
}
const child = { name: 'child', init: ctx => ctx.tell(hears, 'hear', 'born'), on: {} }

function played(...steps) {
  const messages = []
  const world = new World({ seed: 3, onlooker: { record: record => record.what === 'message' && messages.push(record) } })
  world.start(hears, hearer)
  world.start('m1/doer', doer)
  world.run(50)
  for (const step of steps) {
    world.newClient(`root/${step}`).run(() => ask('m1/doer', 8_000, step))
    world.run(world.nowMs + 5)
  }
  world.run(world.nowMs + 6_000)
  const byId = new Map(messages.map(message => [message.id, message]))
  const causes = message => (message === undefined ? [] : [message, ...causes(byId.get(message.cause))])
  const cameOf = find => causes(messages.find(find)).map(({ kind, type }) => type || kind)
  return { messages, cameOf, heard: text => cameOf(message => message.type === 'hear' && message.text === text) }
}

t.test('after a timer and after a sleep it is still known why', async t => {
  t.hasStrict(played('soon').heard('soon'), ['hear', 'soon'])
  t.hasStrict(played('sleep').heard('slept'), ['hear', 'sleep'])
})

t.test('a timer that keeps time has no cause, and what comes much later comes of the time', async t => {
  const { messages } = played('clock')
  const ticks = messages.filter(({ text }) => text === 'tick')
  t.ok(ticks.length > 10)
  t.ok(ticks[0].cause > 0, 'the first was asked for')
  t.strictSame([...new Set(ticks.slice(1).map(({ cause }) => cause))], [0], 'the others keep time')
  t.strictSame(played('late').heard('soon'), ['hear'])
})

t.test('an actor that is started does what it does because of its parent', async t => {
  t.hasStrict(played('spawn').heard('born'), ['hear', 'spawn'])
})

t.test('an answer comes of its request, whatever was handled in between', async t => {
  const { messages, cameOf } = played('defer', 'release')
  const answers = messages.filter(({ kind, to }) => kind === 'answer' && to === 'root/defer')
  t.equal(answers.length, 1)
  t.hasStrict(
    cameOf(message => message === answers[0]),
    ['answer', 'defer']
  )
})

t.test('a refusal comes of the request that reached nobody', async t => {
  const messages = []
  const world = new World({ seed: 3, onlooker: { record: record => record.what === 'message' && messages.push(record) } })
  world.start(hears, hearer)
  world.run(50)
  world.newClient('root/somebody').run(() => ask('m2/nobody', 1_000, 'hear'))
  world.newClient('root/elsewhere').run(() => ask('m9/nobody', 1_000, 'hear'))
  world.run(100)
  const failures = messages.filter(({ kind }) => kind === 'failure')
  t.equal(failures.length, 2)
  for (const { cause, from } of failures)
    t.hasStrict(
      messages.find(({ id }) => id === cause),
      { kind: 'ask', to: from, isLost: true }
    )
})
