// Seeded property tests of the link model, on a timeline of its own.

import t from 'tap'
import { connectType } from '../../../../lib/runtime/actor/connection.js'
import { downNotice, type Envelope, FaultyLinks, type LinkCondition } from '../../../../lib/runtime/actor/index.js'
import { queuedMessagesMax, tellTimeoutMs } from '../../../../lib/runtime/actor/send-queue.js'
import { Timeline } from '../../../../lib/runtime/sim/timeline.js'
import { pick, seededRandom } from '../../../../lib/runtime/std/index.js'

const seeds = Array.from({ length: 50 }, (_, seed) => seed)
const partition = { cut: true, silent: true } as const
const conditions: readonly LinkCondition[] = [
  ...[{}, partition, { cut: true } as const, { loss: 1 }, { loss: 0.3 }],
  ...[
    { loss: 0.1, delayMs: 50, jitterMs: 200 },
    { duplicate: 1, reorder: 0.5 }
  ]
]

class Network {
  readonly timeline = new Timeline()
  /** Each envelope that the model has passed on, and when it arrives unless it has to wait for an earlier one. */
  readonly carried: { envelope: Envelope; atMs: number; isInOrder: boolean }[] = []
  readonly replies: Envelope[] = []
  readonly links: FaultyLinks

  constructor(seed = 0) {
    const { timeline } = this
    const after = (delayMs, callback) => {
      const event = timeline.scheduleCall(timeline.nowUs + delayMs * 1000, callback)
      return () => timeline.remove(event)
    }
    const reply = envelope => this.replies.push(envelope)
    this.links = new FaultyLinks({ after, reply, onLost() {}, onDropped() {}, ifDead() {} }, seed)
  }

  set(out: LinkCondition, back: LinkCondition = {}, transport = 'connections' as const): void {
    this.links.set(new Map(Object.entries({ 'a>b': out, 'b>a': back })), transport)
  }

  send(kind: Envelope['kind'], id: number, fields: Partial<Envelope> = {}): void {
    const envelope = { ...downNotice('a/client', 'b/server', ''), kind, id, incarnation: 1, ...fields }
    this.links.send(envelope, (delayMs, isInOrder) => {
      this.carried.push({ envelope, atMs: this.timeline.nowUs / 1000 + delayMs, isInOrder })
      this.links.handleArrival(envelope)
      return true
    })
  }

  pass(ms: number): void {
    const untilUs = this.timeline.nowUs + ms * 1000
    while (this.timeline.nextUs <= untilUs) this.timeline.next().call?.()
    this.timeline.nowUs = untilUs
  }

  from(sender: string) {
    return this.carried.filter(({ envelope }) => envelope.from === sender)
  }

  get ids(): number[] {
    return this.carried.map(({ envelope }) => envelope.id)
  }
}

/** Sends 200 requests of each sender under changing faults, and then heals the link. */
function runScript(seed: number, senders: readonly string[], transport = 'connections' as const): Network {
  const network = new Network(seed)
  const random = seededRandom(seed)
  for (let id = 0; id < 200; id++) {
    if (id % 20 === 0) network.set(pick(random, conditions), pick(random, conditions), transport)
    for (const from of senders) network.send('ask', id, { from })
    network.pass(random() * 500)
  }
  network.set({}, {}, transport)
  network.pass(120_000)
  return network
}

t.test('over a connection, each message arrives once and in order', async t => {
  const expected = Array.from({ length: 200 }, (_, id) => id).join()
  const isCorrect = (seed: number): boolean => {
    const { ids, carried, links } = runScript(seed, ['a/client'])
    return ids.join() === expected && carried.every(({ isInOrder }) => isInOrder) && links.isIdle
  }
  t.strictSame(
    seeds.filter(seed => !isCorrect(seed)),
    []
  )
})

for (const transport of ['connections', 'datagrams'] as const)
  t.test(`with ${transport}, the messages of one actor change nothing for another`, async t => {
    const fate = (seed, senders) => JSON.stringify(runScript(seed, senders, transport).from('a/client'))
    t.strictSame(
      seeds.filter(seed => fate(seed, ['a/client']) !== fate(seed, ['a/other', 'a/client'])),
      []
    )
  })

t.test('after a heal, the messages arrive at the next retransmission', async t => {
  for (const [healMs, arrivalMs] of [
    [100, 200],
    [1_000, 1_400],
    [20_000, 25_400],
    [300_000, 324_600]
  ] as const) {
    const network = new Network()
    network.set(partition)
    network.send('ask', 1)
    network.pass(healMs)
    network.set({})
    network.send('ask', 2)
    network.pass(120_000)
    t.strictSame(
      network.carried.map(({ atMs }) => atMs),
      [arrivalMs, arrivalMs]
    )
  }
})

t.test('a full queue rejects requests, and keeps one credit for each stream', async t => {
  const network = new Network()
  network.set(partition)
  for (let id = 1; id <= queuedMessagesMax + 10; id++) network.send('ask', id)
  for (let count = 0; count < 100; count++) network.send('credit', 0, { count })
  t.equal(network.replies.length, 10)
  t.hasStrict(network.replies[0], { to: 'a/client', body: { code: 'overloaded', definite: true } })
  network.set({})
  network.pass(200)
  t.equal(network.carried.length, queuedMessagesMax + 1)
  t.equal(network.carried.at(-1)?.envelope.count, 99)
})

t.test('a cancelled request never arrives, but the cancellation of an earlier one does', async t => {
  const network = new Network()
  network.set(partition)
  network.send('ask', 2)
  network.send('cancel', 2)
  network.send('cancel', 1)
  network.set({})
  network.pass(200)
  t.strictSame(network.ids, [1])
})

t.test('the death of either end resets a connection', async t => {
  for (const address of ['a/client', 'b/server']) {
    const network = new Network()
    network.set(partition)
    network.send('ask', 1)
    network.links.handleActorsLost([address])
    network.set({})
    network.send('ask', 2)
    network.pass(120_000)
    t.strictSame(network.ids, [2])
  }
})

t.test('a new connection ends the back-off in both directions', async t => {
  const network = new Network()
  network.set(partition)
  network.send('cancel', 1)
  network.send('answer', 2, { from: 'b/server', to: 'a/client' })
  network.pass(60_000)
  network.set({})
  network.send('ask', 3, { type: connectType })
  t.strictSame(network.ids, [1, 3, 2])
})

t.test('a long partition drops the messages that nobody waits for, and they flow again within a second', async t => {
  const network = new Network()
  network.set(partition)
  network.send('tell', 1)
  network.pass(12 * tellTimeoutMs)
  network.set({})
  network.send('tell', 2)
  network.pass(1_000)
  t.strictSame(network.ids, [2])
})
