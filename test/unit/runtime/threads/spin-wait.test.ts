import { MessageChannel } from 'node:worker_threads'
import t from 'tap'
import type { Envelope } from '../../../../lib/runtime/actor/index.js'
import { Link, linkStateBytes } from '../../../../lib/runtime/threads/links/link.js'
import { SpinWait, spinMsMax } from '../../../../lib/runtime/threads/spin-wait.js'

/**
 * Simulates a thread whose successive messages arrive after the given numbers of microseconds. Each poll takes one
 * microsecond. Returns how long the thread spun in each wait.
 */
function spinTimesUs(...messagesAfterUs: readonly number[]): number[] {
  let nowUs = 0
  const spinWait = new SpinWait(() => nowUs / 1000)
  return messagesAfterUs.map(afterUs => {
    const waitStartUs = nowUs
    spinWait.spin(() => {
      nowUs++
      return nowUs >= waitStartUs + afterUs
    })
    const spunUs = nowUs - waitStartUs
    nowUs = Math.max(nowUs, waitStartUs + afterUs)
    spinWait.recordArrival()
    return spunUs
  })
}

t.test('a thread spins for a limited time, and only if its previous wait was short', async t => {
  const spinUsMax = spinMsMax * 1000
  const rounded = (...messagesAfterUs: readonly number[]): number[] =>
    spinTimesUs(...messagesAfterUs).map(us => (us === spinUsMax + 1 ? spinUsMax : us))
  t.strictSame(rounded(10, 10, 30), [0, 10, 30], 'the thread does not spin in its first wait')
  t.strictSame(
    rounded(80, 80, 80),
    [0, spinUsMax, spinUsMax],
    'the thread keeps spinning if sleeping would take as long'
  )
  t.strictSame(rounded(10, 5000, 10, 10), [0, spinUsMax, 0, 10], 'the thread does not spin after a long wait')
  t.strictSame(rounded(5000, 5000, 200, 101), [0, 0, 0, 0])
})

t.test('only waits that end with a message determine whether a thread spins', async t => {
  let nowMs = 0
  const spinWait = new SpinWait(() => nowMs)
  spinWait.recordArrival()
  let polls = 0
  const poll = (): boolean => {
    polls++
    return true
  }
  spinWait.spin(poll)
  t.equal(polls, 0, 'the thread does not spin before it has measured a short wait')
  nowMs += 0.02
  spinWait.recordArrival()
  spinWait.spin(poll)
  spinWait.spin(poll)
  t.equal(polls, 2, 'the thread still spins after a turn that a timer caused')
})

t.test('a link reports waiting messages from the moment they are posted until they are received', async t => {
  const { port1, port2 } = new MessageChannel()
  const state = new SharedArrayBuffer(linkStateBytes)
  const taken = new Map<number, () => void>()
  const events = {
    received: (_envelopes: Envelope[], link: Link) => void setImmediate(taken.get(link.peer) as () => void),
    flushPolicy: { isBehind: false },
    pending: () => undefined,
    unsendable: (_envelope: Envelope, error: unknown) => t.fail(String(error)),
    closed: () => undefined
  }
  const first = new Link(2, { port: port1, state, side: 0 }, events)
  const second = new Link(1, { port: port2, state, side: 1 }, events)
  for (const [from, to] of [
    [first, second],
    [second, first],
    [first, second]
  ] as const) {
    const arrived = new Promise<void>(resolve => taken.set(to.peer, resolve))
    from.send({ kind: 'tell', from: 'm/a', to: 'm/b', incarnation: 0, id: 0, type: 'x', body: 1, count: 0 })
    t.notOk(to.hasIncoming, 'a message does not count until it is flushed')
    from.flush()
    t.strictSame([to.hasIncoming, from.hasIncoming], [true, false])
    await arrived
    t.notOk(to.hasIncoming)
  }
  first.close()
})
