// Tests fault steps, which are faults that target an event: their text form, their effect on a small system of actors,
// and that a playground link replays them.

import t from 'tap'
import { supervisorOf } from '../../../../actors/supervisor.js'
import {
  formatLink,
  type PlaygroundLink,
  readLink,
  SystemPlayground
} from '../../../../lib/tools/dashboard/playground/index.js'
import { formatSteps, parseSteps, validateSteps } from '../../../../lib/tools/user-actors/fault-steps/index.js'
import { actionsIn } from '../../observability/history/trace-record-builders.js'
import { actorsImport, loadSource, registerSource, simulateSeed } from './fixture-run-user-files.js'

/** In each of two rounds, `a` sends to `b`, saves, and sends to `c`. Each actor logs what it receives or recovers. */
const rounds = `${actorsImport}
  const sender = {
    init(ctx, _, saved) {
      if (saved !== undefined) ctx.log('found ' + saved.round)
      ctx.show({ round: saved?.round ?? 0, isBusy: false })
      ctx.timer('round', 100)
      return { round: 0, ...saved }
    },
    on: {},
    timers: {
      round(ctx, state) {
        ctx.show({ round: ++state.round, isBusy: true })
        ctx.tell('b/one', 'note', { round: state.round })
        ctx.save(state)
        ctx.tell('c/one', 'note', { round: state.round })
        if (state.round < 2) ctx.timer('round', 100)
      }
    }
  }
  const listener = { init() {}, on: { note: (ctx, _, { round }) => ctx.log(round) } }
  export default defineSystem({
    machines: { a: { one: start(sender) }, b: { one: start(listener) }, c: { one: start(listener) } },
    faults: [], always: { any: () => true }, forMs: 2000, settleMs: 500
  })`

t.test(
  'event-triggered faults round-trip through their text form with any message name, and invalid ones are rejected',
  t => {
    for (const text of [
      'kill:n2/raft@saved.3:1ms,power:n2/raft@saving.1:300ms,pause:n1/raft@timer.election.2:40ms',
      'cut:n1/raft@show.role.2:300ms:n2+n3',
      'drop:a/x@send.get-response.1,duplicate:a/x@send.a%2eb%2c%3a%20%C3%A9%27.1',
      'hold:a/x@send.vote.1:900ms:b/y@start.2,repeat:a/x@send.vote.2:50ms'
    ])
      t.equal(formatSteps(parseSteps(text)), text)
    t.equal(parseSteps('drop:a/x@send.a%2eb%2c%3a%20%C3%A9.1')[0].at.name, 'a.b,: é')
    for (const text of [
      'kill',
      'kill:a/x@saved.1',
      'kill:a/x@saved.0:1ms',
      'kill:a/x@slept.1:1ms',
      'kill:a/x@saved.1:1s',
      'drop:a/x@saved.1',
      'drop:a/x@send.%.1',
      'hold:a/x@send.v.1:5ms:soon',
      'melt:a/x@saved.1',
      'drop:a/x@send.v.1,'
    ])
      t.throws(() => parseSteps(text), /is not a step such as/, text)
    t.throws(() => parseSteps(Array(101).fill('drop:a/x@send.v.1').join()), /at most 100 steps/)
    const validate = (text: string) => validateSteps(parseSteps(text), ['a/x', 'b/y'])
    t.equal(validate('cut:a/x@start.1:5ms:b'), undefined)
    t.match(validate('hold:a/x@send.v.1:5ms:c/z@start.1'), /names c\/z, but the actors are a\/x, b\/y/)
    for (const machine of ['a', 'root', 'c']) t.match(validate(`cut:a/x@start.1:5ms:${machine}`), /other machines/)
    t.end()
  }
)

t.test('each event-triggered fault affects its target event and nothing else', async t => {
  const system = await loadSource(rounds)
  const rows = [
    ['', 'b1 c1 b2 c2', undefined],
    [
      'kill:a/one@send.note.1:1ms',
      'b1 b1 c1 b2 c2',
      'a crashes right after it sends note (round=1) to b, and restarts at once'
    ],
    [
      'kill:a/one@saving.2:1ms',
      'b1 c1 b2 afound 1 b2 c2',
      'a crashes just before it saves round=2, and restarts at once'
    ],
    [
      'power:a/one@saved.1:300ms',
      'b1 afound 1 b2 c2',
      'a loses power right after it saves round=1, and restarts after 300ms'
    ],
    [
      'kill:b/one@receive.note.1:150ms',
      'b1 c1 c2',
      'b crashes right after it receives note (round=1) from a, and restarts after 150ms'
    ],
    ['cut:a/one@saved.1:150ms:c', 'b1 b2', 'a is cut off from c for 150ms right after it saves round=1'],
    ['cut:a/one@show.round.2:50ms:b+c', 'b1 c1', 'a is cut off from b and c for 50ms right after it shows round=2'],
    ['drop:a/one@send.note.3', 'b1 c1 c2', "a's note (round=2) to b is lost"],
    ['duplicate:a/one@send.note.4', 'b1 c1 b2 c2 c2', "a's note (round=2) to c arrives twice"],
    ['hold:a/one@send.note.1:50ms', 'c1 b1 b2 c2', "a's note (round=1) to b is held back for 50ms"],
    [
      'hold:a/one@send.note.1:900ms:c/one@receive.note.2',
      'c1 b1 b2 c2',
      "a's note (round=1) to b is held back until c receives note"
    ],
    [
      'repeat:a/one@send.note.2:500ms',
      'b1 c1 b2 c2 c1',
      "a's note (round=1) to c is duplicated, and the copy is held back for 500ms"
    ],
    ['hold:a/one@send.note.1:9000ms', 'c1 b2 c2 b1', "a's note (round=1) to b is held back for 9.0s"],
    ['drop:a/one@send.note.5', 'b1 c1 b2 c2', undefined]
  ] as const
  for (const [text, effect, sentence] of rows) {
    const lines: { slot: number; text: string }[] = []
    // The two messages of a round race each other, so we ignore their order.
    // A restart follows the messages that caused it, even within the same slot.
    const slotOf = (address: string, atUs: number) => Math.floor(atUs / 50_000) + (address === 'a/one' ? 0.5 : 0)
    const onLog = ({ address, event, fields, atUs }) =>
      event === 'log' && lines.push({ slot: slotOf(address, atUs), text: address[0] + fields.text })
    const { stepper } = simulateSeed(system, 1, { steps: parseSteps(text), onLog })
    const seen = lines.sort((a, b) => a.slot - b.slot || (a.text < b.text ? -1 : 1)).map(({ text }) => text)
    t.strictSame(
      [seen.join(' '), stepper?.storyUntil(1e9).find(({ isFault }) => isFault)?.text],
      [effect, sentence],
      text
    )
  }
})

t.test('a `pause` fault delays a timer, and a `hold` fault delays a message until its release event', async t => {
  const system = await loadSource(rounds)
  const tenthsOf = (text: string): number[] => {
    const times: number[] = []
    simulateSeed(system, 1, {
      steps: parseSteps(text),
      onLog: ({ event, atUs }) => event === 'log' && times.push(Math.floor(atUs / 100_000))
    })
    return times
  }
  t.strictSame(tenthsOf('pause:a/one@timer.round.2:700ms'), [1, 1, 9, 9])
  t.strictSame(tenthsOf('hold:a/one@send.note.1:900ms:c/one@receive.note.2'), [1, 2, 2, 2])
})

t.test('the description of a run lists the changes to published state, and the state that a restart lost', async t => {
  const { stepper } = simulateSeed(await loadSource(rounds), 1, { steps: parseSteps('kill:a/one@saving.2:1ms') })
  t.strictSame(
    stepper.storyUntil(300_000).map(({ text }) => text),
    [
      'a shows round=1 isBusy=true',
      'a shows round=2',
      'a crashes just before it saves round=2, and restarts at once',
      'a restarts with round=1 (last shown: 2), isBusy=false (last shown: true)'
    ]
  )
})

t.test('a rejected request is reported as possibly applied if a fault duplicated it', async t => {
  const system = await loadSource(`${actorsImport}
    const server = { init: () => ({ calls: 0 }), on: { put: (ctx, state) => (state.calls++ === 0 ? refuse('not yet') : ctx.log('done')) } }
    function* call(ctx) { yield* sleep(100); ctx.log((yield* ask('a/server', 50, 'put')).error.definite) }
    export default defineSystem({ machines: { a: { server: start(server) }, b: { client: start({ init: ctx => ctx.run(call(ctx)), on: {} }) } }, faults: [] })`)
  const logsOf = (text: string): string[] => {
    const lines: string[] = []
    simulateSeed(system, 1, {
      steps: parseSteps(text),
      onLog: ({ event, fields }) => event === 'log' && lines.push(String(fields.text))
    })
    return lines
  }
  t.strictSame(logsOf(''), ['true'])
  t.strictSame(logsOf('repeat:b/client@send.put.1:500ms'), ['false', 'done'])
})

t.test('a fault whose trigger matches no event does not change the run', async t => {
  const system = await loadSource(
    registerSource({ saves: true, faults: ['kill', 'cut', 'pause', 'duplicate', 'fail-disk'] })
  )
  for (const seed of [1, 2, 3])
    t.equal(
      simulateSeed(system, seed, { steps: parseSteps('drop:a/store@send.none.1') }).traceHash,
      simulateSeed(system, seed).traceHash
    )
})

t.test('a playground link replays event-triggered faults, and the playground describes each', async t => {
  const system = await loadSource(rounds)
  const steps = 'kill:a/one@saved.1:1ms,hold:a/one@send.note.2:9000ms'
  const run = simulateSeed(system, 3, { steps: parseSteps(steps) })
  const link = readLink(formatLink({ seed: 3, deeds: run.strikes, steps })) as PlaygroundLink
  const records = []
  const record = added => records.push(added)
  const playground = new SystemPlayground({
    system,
    supervisorOf,
    seed: link.seed,
    script: link.deeds,
    steps: link.steps,
    record
  })
  playground.run(run.endUs)
  t.equal(playground.hash, run.traceHash)
  const actions = actionsIn(records).flatMap(({ deed, text }) => (deed === 'heal' ? [] : text))
  t.strictSame(actions, [
    'a crashes right after it saves round=1, and restarts at once',
    "a's note (round=2) to b is held back for 9.0s",
    'the held note from a goes on to b'
  ])
  t.throws(
    () => new SystemPlayground({ system, supervisorOf, seed: 1, steps: 'kill:z/one@saved.1:1ms', record }),
    /This link is not for/
  )
})
