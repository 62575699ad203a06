// Tests that the trace attributes each message to its cause, including across timers, spawned actors and interleaved
// requests.

import t from 'tap'
import { ask, sleep } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'

const receiver = { name: 'hearer', init: () => undefined, on: { hear: () => undefined, wait: () => delayedReply() } }
function* delayedReply() {
  yield* sleep('monotonic', 50)
  return 'late'
}

const receiverAddress = 'm2/hearer'

function* background() {
  yield* sleep('monotonic', 20)
  yield* ask(receiverAddress, 1_000, 'hear', 'looped')
}

/** Performs the operation that each message names, and reports to the receiver. */
const worker = {
  name: 'doer',
  init: () => ({ waiting: undefined }),
  on: {
    soon: ctx => ctx.timer('soon', 'monotonic', 20),
    loop: ctx => void ctx.run(background()),
    spawn: ctx => void ctx.spawn('child', child, undefined, { thread: 'm1/elsewhere' }),
    *sleep() {
      yield* sleep('monotonic', 2_000)
      yield* ask(receiverAddress, 1_000, 'hear', 'slept')
      return 'done'
    },
    *both() {
      const result = yield* ask(receiverAddress, 1_000, 'wait')
      return result.value
    },
    defer(ctx, state) {
      state.waiting = ctx.defer()
      return state.waiting
    },
    release(ctx, { waiting }) {
      ctx.reply(waiting, 'released')
    }
  },
  timers: {
    soon: ctx => ctx.tell(receiverAddress, 'hear', 'soon')
  }
}
const child = { name: 'child', init: ctx => ctx.tell(receiverAddress, 'hear', 'born'), on: {} }

function runSteps(...steps) {
  const messages = []
  const world = new World({
    seed: 3,
    observer: { record: record => record.what === 'message' && messages.push(record) }
  })
  world.start(receiverAddress, receiver)
  world.start('m1/doer', worker)
  world.run(50)
  for (const step of steps) {
    world.newClient(`root/${step}`).run(() => ask('m1/doer', 8_000, step))
    world.run(world.nowMs + 5)
  }
  world.run(world.nowMs + 6_000)
  const byId = new Map(messages.map(message => [message.id, message]))
  const causes = message => (message === undefined ? [] : [message, ...causes(byId.get(message.cause))])
  const causeChainOf = find => causes(messages.find(find)).map(({ kind, type }) => type || kind)
  return {
    messages,
    causeChainOf,
    causesOfText: text => causeChainOf(message => message.type === 'hear' && message.text === text)
  }
}

t.test('a flow that serves a message keeps it as its cause across a sleep of any length', async t => {
  t.hasStrict(runSteps('sleep').causesOfText('slept'), ['hear', 'sleep'])
})

t.test('the messages of a timer or a background loop have no cause, however soon they follow a message', async t => {
  t.strictSame(runSteps('soon').causesOfText('soon'), ['hear'])
  t.strictSame(runSteps('loop').causesOfText('looped'), ['hear'])
})

t.test("a spawned actor's first message is attributed to the message that triggered the spawn", async t => {
  t.hasStrict(runSteps('spawn').causesOfText('born'), ['hear', 'spawn'])
})

t.test('a deferred reply is caused by its request, whatever was handled in between', async t => {
  const { messages, causeChainOf } = runSteps('defer', 'release')
  const replies = messages.filter(({ kind, to }) => kind === 'answer' && to === 'root/defer')
  t.equal(replies.length, 1)
  t.hasStrict(
    causeChainOf(message => message === replies[0]),
    ['answer', 'defer']
  )
})

t.test('a delivery failure is caused by the undeliverable request', async t => {
  const messages = []
  const world = new World({
    seed: 3,
    observer: { record: record => record.what === 'message' && messages.push(record) }
  })
  world.start(receiverAddress, receiver)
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
