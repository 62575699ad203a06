import t from 'tap'
import { IncomingRequests, type RequestKey } from '../../../../lib/runtime/actor/incoming-requests.js'
import {
  type AnyActor,
  ask as askOf,
  type Envelope,
  type Flow,
  Rejection,
  sleep
} from '../../../../lib/runtime/actor/index.js'
import { Mailbox } from '../../../../lib/runtime/actor/mailbox.js'
import { integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'
import { TestHost } from '../../kubernetes/apiserver/fixture-actor-host.js'

const ask = (from: string, incarnation: number, id: number): Envelope => ({
  kind: 'ask',
  from,
  to: 'm/a',
  incarnation,
  id,
  type: 'x',
  body: undefined,
  count: 0
})
const nameOf = ({ from, incarnation, id }: RequestKey): string => `${id} ${incarnation} ${from}`

/**
 * Builds groups of requests that differ only in their caller, or in bits that a 32-bit hash of the numbers cannot hold.
 */
function collidingRequests(): Envelope[] {
  const beyond32Bits = 2 ** 32
  return Array.from({ length: 10 }, (_, at) => at + 1).flatMap(incarnation => [
    ask('m/b', incarnation, 7),
    ask('m/c', incarnation, 7),
    ask('m/b', incarnation + beyond32Bits, 7),
    ask('m/b', incarnation, 7 + beyond32Bits)
  ])
}

t.test('the request table behaves like a Map even when hashes collide', async t => {
  const requests = collidingRequests()
  const random = seededRandom(5)
  const table = new IncomingRequests()
  const model = new Map<string, Envelope>()
  const mismatches: string[] = []
  let collisions = 0
  for (let step = 0; step < 5_000; step++) {
    const request = requests[integerBelow(random, requests.length)] as Envelope
    const name = nameOf(request)
    if (random() < 0.5) {
      if (table.take(request)?.request !== model.get(name)) mismatches.push(`step ${step}: took ${name}`)
      model.delete(name)
    } else if (!table.has(request)) {
      if (table.add(request).next !== undefined) collisions++
      model.set(name, request)
    }
    if (table.size !== model.size || table.get(request)?.request !== model.get(name))
      mismatches.push(`step ${step}: ${name}`)
  }
  t.strictSame(mismatches, [])
  t.ok(collisions > 100, `more than 100 collisions occurred (got ${collisions})`)
  t.strictSame(
    table
      .all()
      .map(({ request }) => nameOf(request))
      .sort(),
    [...model.keys()].sort()
  )
})

t.test('a mailbox keeps its order and size as it grows and empties', async t => {
  const random = seededRandom(6)
  const mailbox = new Mailbox(3_000)
  const expected: Envelope[] = []
  let id = 0
  let peakSize = 0
  for (let round = 0; round < 400; round++) {
    for (let add = integerBelow(random, round % 40 === 0 ? 4_000 : 30); add > 0 && !mailbox.full; add--) {
      const envelope = { ...ask('m/b', 1, ++id), kind: 'tell' as const }
      mailbox.push(envelope, 0)
      expected.push(envelope)
    }
    peakSize = Math.max(peakSize, mailbox.size)
    for (let take = integerBelow(random, round % 41 === 0 ? 4_000 : 40); take > 0; take--)
      if (mailbox.shift(0, () => t.fail('no message should expire')) !== expected.shift()) {
        t.fail(`messages are out of order in round ${round}`)
        return
      }
    if (mailbox.size !== expected.length) {
      t.fail(`the size is ${mailbox.size} instead of ${expected.length} in round ${round}`)
      return
    }
  }
  t.ok(peakSize > 2_000, `the mailbox held more than 2,000 messages (peak ${peakSize})`)
  t.strictSame(mailbox.drain(), expected)
  t.equal(mailbox.size, 0)
})

// A thread with two actor bundles has two copies of each class. A plain `instanceof` would recognize only its own copy,
// and mistake a rejection for a reply.
t.test('a rejection is recognized even if another bundle’s copy of the class created it', async t => {
  const copy = new URL('../../../../lib/runtime/actor/actor-definition.js?another', import.meta.url).href
  const { Rejection: Other }: { Rejection: typeof Rejection } = await import(copy)
  t.not(Other, Rejection)
  const rejecter = {
    name: 'refuser',
    init: () => null,
    on: {
      plain: () => new Other('no', 'as it is'),
      *flow() {
        yield* sleep('monotonic', 1)
        return new Other('no', 'of a flow', false)
      }
    }
  } as unknown as AnyActor
  const host = new TestHost()
  host.start('m/refuser', rejecter)
  const results = new Promise<unknown[]>(resolve => {
    const caller = {
      name: 'asker',
      init: (ctx: any) => void ctx.run(askBoth(resolve)),
      on: {}
    } as unknown as AnyActor
    host.start('m/asker', caller)
  })
  t.strictSame(await results, [
    { ok: false, error: { code: 'no', detail: 'as it is', definite: true } },
    { ok: false, error: { code: 'no', detail: 'of a flow', definite: false } }
  ])
  for (const other of [null, undefined, 'no', {}, { code: 'no', detail: '', definite: true }, new Uint8Array(1)])
    t.notOk(other instanceof Rejection, String(other))
  host.close()
})

function* askBoth(done: (outcomes: unknown[]) => void): Flow<void> {
  const to = 'm/refuser' as never
  const outcomes: unknown[] = []
  for (const type of ['plain', 'flow']) outcomes.push(yield* askOf(to, 60_000, type as never))
  done(outcomes)
}
