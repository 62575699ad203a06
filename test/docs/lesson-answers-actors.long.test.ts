// Runs the claims of the closing answers of the lessons about actors. Most make the change to an example that the
// question suggests. A test's title begins with the number of its lesson.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { parseSteps } from '../../lib/tools/user-actors/fault-steps/index.js'
import {
  actorsImport,
  loadSource,
  simulateSeed,
  writeSystemFile
} from '../unit/tools/user-actors/fixture-run-user-files.js'
import { playgroundOutput } from './playground-output.js'

type Edit = readonly [file: string, before: string, after: string]

const folder = 'examples/actors'
const seedCount = 1_000
t.setTimeout(900_000)

/** Returns the arguments of `writeSystemFile` for a changed example. */
function edited(example: string, ...edits: Edit[]): Parameters<typeof writeSystemFile> {
  const files = Object.fromEntries(readdirSync(folder).map(name => [name, readFileSync(`${folder}/${name}`, 'utf8')]))
  for (const [file, before, after] of edits) {
    if (!files[file].includes(before)) throw new Error(`${file} no longer has: ${before}`)
    files[file] = files[file].replace(before, after)
  }
  return [`export { default } from './${example}.js'`, files]
}

const play = async (files: Parameters<typeof writeSystemFile>, link: string): Promise<string> =>
  (await playgroundOutput(link, writeSystemFile(...files))).join('\n')

/** Returns the first violation in the seeds that `kabuki sim` runs by default. */
async function search(files: Parameters<typeof writeSystemFile>): Promise<string | undefined> {
  const system = await loadSource(...files)
  for (let seed = 1; seed <= seedCount; seed++) {
    const { failure } = simulateSeed(system, seed).verdict
    if (failure !== undefined) return failure.guarantee
  }
  return undefined
}

t.test('4: a server that forgets its vote lets a term have two leaders', async t => {
  const steps = parseSteps(
    'hold:n2/raft@send.requestVote.1:70ms,kill:n3/raft@send.vote.1:1ms,hold:n2/raft@send.append.1:70ms'
  )
  const failureOf = async (example: string) =>
    simulateSeed(await loadSource(...edited(example)), 4249661400, { steps, faults: [] }).verdict.failure?.guarantee
  t.equal(await failureOf('raft'), 'always: a term has at most one leader')
  t.equal(await failureOf('raft-fixed'), undefined)
})

t.test('6: a lock that never expires is not granted again after its holder has died', async t => {
  const link = '#seed=13&deeds=200:kill:ann:down&at=5000'
  const granted = /service\/lock → bob\/worker +responds/
  const neverExpires: Edit = ['lock.ts', 'const leaseMs = 300', 'const leaseMs = Infinity']
  t.match(await play(edited('lock'), link), granted)
  t.notMatch(await play(edited('lock', neverExpires), link), granted)
})

t.test('11: two actors that ask each other time out only if the first takes no message', async t => {
  const failureOf = async (handler: string) => {
    const system = await loadSource(`${actorsImport}
      function* call(ctx, state) {
        yield* sleep(100)
        state.isWaiting = true
        const reply = yield* ask('b/b', 500, 'request')
        state.isWaiting = false
        ctx.show({ answered: reply.ok && reply.value })
      }
      const a = {
        init(ctx) { const state = { isWaiting: false }; ctx.run(call(ctx, state)); return state },
        on: { *question(ctx, state) { ${handler} } }
      }
      const b = { init: () => null, on: { *request() { return (yield* ask('a/a', 500, 'question')).ok } } }
      export default defineSystem({
        machines: { a: { a: start(a) }, b: { b: start(b) } },
        eventually: { answered: facts => facts['a/a'].answered === true }
      })`)
    return simulateSeed(system, 1, { faults: [] }).verdict.failure?.guarantee
  }
  t.equal(await failureOf('yield* until(() => !state.isWaiting, 5000)'), 'eventually: answered')
  t.equal(await failureOf(''), undefined)
})

t.test('12: a logging statement changes no message of a run', async t => {
  const runOf = async (...edits: Edit[]) => {
    const system = await loadSource(...edited('lock', ...edits))
    return Array.from({ length: 40 }, (_, index) => {
      const messages: unknown[] = []
      const record = record => void (record.what === 'message' && messages.push(record))
      return { failure: simulateSeed(system, index + 1, { observer: { record } }).verdict.failure, messages }
    })
  }
  const plain = await runOf()
  const logged = await runOf(['lock.ts', '  yield* sleep(workMs)', "  ctx.log('works')\n  yield* sleep(workMs)"])
  t.ok(plain.some(({ failure }) => failure !== undefined))
  t.ok(JSON.stringify(logged) === JSON.stringify(plain))
})

t.test("13: a check of the clock helps in the lesson's run, but not if a message is delayed", async t => {
  const checksClock: Edit[] = [
    ['lock.ts', '  const granted =', '  const askedMs = ctx.nowMs\n  const granted ='],
    ['lock.ts', '  const written =', '  if (ctx.nowMs - askedMs >= leaseMs) return false\n  const written =']
  ]
  const delays: Edit = ['lock.ts', "faults: ['pause', 'cut']", "faults: ['pause', 'cut', 'reorder']"]
  const link = '#seed=13&deeds=200:pause:ann,1000:resume:ann&at=1500'
  t.notMatch(await play(edited('lock', ...checksClock), link), /Violation/)
  const system = await loadSource(...edited('lock', ...checksClock, delays))
  const steps = parseSteps('hold:ann/worker@send.write.1:190ms')
  const { failure } = simulateSeed(system, 1198840246, { steps, faults: [] }).verdict
  t.equal(failure?.guarantee, 'always: every write adds one')
})

t.test('14: the simulator finds a stale read if `get` returns immediately', async t => {
  const before = "return (yield* replicate(ctx, state)) ? value : refuse('no backup')"
  const files = edited('failover-mended', ['failover.ts', before, 'return value'])
  t.equal(await search(files), 'reads and writes are linearizable')
})

t.test('15: asking the other bank helps only if that bank has heard the decision', async t => {
  const files = edited(
    'commit-mended',
    [
      'commit.ts',
      '    finish\n',
      `    finish,
      isCommitted: (_ctx, account, { transfer }) =>
        account.transfer === transfer && account.pending === 0 ? account.isCommitted : refuse('unknown')\n`
    ],
    [
      'commit.ts',
      '  account.pending = 0\n',
      '  account.pending = 0\n  account.isCommitted = commit\n  ctx.log("finished " + transfer)\n'
    ],
    [
      'commit.ts',
      "const committed = yield* ask(coordinatorAt, timeoutMs, 'isCommitted', { transfer })",
      `let committed = yield* ask(coordinatorAt, timeoutMs, 'isCommitted', { transfer })
      if (!committed.ok) committed = yield* ask(ctx.self === east ? west : east, timeoutMs, 'isCommitted', { transfer })`
    ]
  )
  t.match(await play(files, '#seed=7&deeds=130:cut:office&at=3000'), /west's bank: finished 1/)
  const blocked = await play(files, '#seed=7&deeds=west+prepare:cut:office&at=3000')
  t.match(blocked, /east\/bank → west\/bank +rejects the request: code unknown/)
  t.notMatch(blocked, /finished 1/)
})

t.test('16: a server that forgets its term votes twice in it', async t => {
  const steps = parseSteps(
    'hold:n3/raft@send.requestVote.1:40ms,kill:n2/raft@send.vote.1:1ms,hold:n3/raft@send.append.1:150ms'
  )
  const failureOf = async (...edits: Edit[]) => {
    const system = await loadSource(...edited('raft-fixed', ...edits))
    return simulateSeed(system, 162189417, { steps, faults: [] }).verdict.failure?.guarantee
  }
  t.equal(await failureOf(['raft-fixed.ts', "'term', ", '']), 'always: a term has at most one leader')
  t.equal(await failureOf(), undefined)
})
