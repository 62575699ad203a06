// Tests what the history of long-lived clients shows, and what a workload tolerates.

import t from 'tap'
import { readWorkloadFile, toJepsenHistory } from '../../../../../lib/tools/chaos/experiment/index.js'
import { ValueSequence } from '../../../../../lib/tools/chaos/experiment/workload/command-output.js'
import { fault, fileOf, outcome, parse, passed, prepare, run, type Script, store } from './scripted-database.js'

const program = { client: 'client', write: undefined, read: undefined, every: '250ms' }
const [ok, fail, info] = ['ok', 'fail', 'info'].map(type => ({ type }))
const namesOf = report => [report.result, ...report.observed.map(({ name }) => name)]

function dirtyDatabase() {
  const pending: string[] = []
  const write: Script = ({ isInFault, value }) => isInFault && pending.push(value) > 0 && info
  return { write, read: (({ isInFault, stored }) => isInFault && { value: [...stored, ...pending] }) as Script }
}

t.test('each anomaly of a set is named, and fails the run unless the workload tolerates it', async t => {
  const databases = (): Record<string, Parameters<typeof run>[0]> => ({
    lost: { write: ({ isInFault }) => isInFault && ok },
    stale: { read: ({ isInFault, stored }) => isInFault && { value: stored.slice(0, 50) } },
    duplicated: { write: call => call.isInFault && store(call, ok) && store(call, ok) },
    'never-written': { read: ({ isInFault, stored }) => isInFault && { value: [...stored, null] } },
    failed: { write: call => call.isInFault && store(call, fail) },
    dirty: dirtyDatabase()
  })
  t.strictSame(namesOf(run({}, { ...program, tolerate: [] })), ['passed'])
  for (const name of Object.keys(databases())) {
    const results = [[], [name], undefined].map(tolerate => namesOf(run(databases()[name], { ...program, tolerate })))
    const byDefault = ['stale', 'duplicated', 'dirty'].includes(name) ? 'passed' : 'failed'
    t.strictSame(
      results,
      ['failed', 'passed', byDefault].map(result => [result, name])
    )
  }
})

t.test('a replica that never catches up fails the run, although it returns no marker', async t => {
  for (const count of [0, 50]) {
    const read: Script = ({ atMs, node, stored }) =>
      atMs > 8_000 && node === 'worker-2' && stored.slice(0, count).join('\n')
    t.match(outcome({ read }), /^failed: the replicas still disagree/)
    t.match(outcome({ read }, { tolerate: ['divergent', 'stale'] }), /^passed.*tolerated `divergent`/s)
  }
})

t.test('shell commands tolerate a number that a fault has cut short, unless the workload has `tolerate`', async t => {
  const read: Script = ({ isInFault, stored }) => isInFault && `${stored.join('\n')}\n1007`
  t.match(outcome({ read }), /^passed.*\ntolerated `never-written`/)
  t.match(outcome({ read }, { tolerate: [] }), /^failed: earlier reads .* 1007$/)
  t.match(
    outcome({ read: ({ stored }) => stored.map(value => `${value}=${value}`).join('\n') }, { tolerate: [] }),
    passed
  )
})

t.test('a queue shows redelivered values, and a read that certainly failed excuses no loss', async t => {
  const fields = { ...program, consumes: true, tolerate: [] }
  let reads = 0
  const read: Script = ({ stored, isFinal }) => (isFinal && ++reads === 2 ? fail : { value: stored.splice(0, 1) })
  t.strictSame(namesOf(run({ read, write: ({ isInFault }) => isInFault && ok }, fields)), ['failed', 'lost'])
  t.strictSame(namesOf(run({ read, write: call => call.isInFault && store(call, ok) && store(call, ok) }, fields)), [
    'failed',
    'duplicated'
  ])
})

t.test('a register that tolerates stale reads still needs its last value, and none of a failed write', async t => {
  const names = database => namesOf(run(database, { ...program, check: 'register', tolerate: ['stale'] }))
  t.strictSame(names({ read: ({ isInFault, stored }) => isInFault && { value: stored[5] } }), ['passed', 'stale'])
  t.strictSame(names({ write: ({ atMs }) => atMs > 8_000 && ok }), ['failed', 'stale', 'lost'])
  t.strictSame(names({ write: call => call.isInFault && store(call, fail) }), ['failed', 'failed'])
})

t.test('a client that misbehaves gives indeterminate operations or an error', async t => {
  for (const result of [{ kind: 'timeout' }, { kind: 'exit', code: 0 }]) {
    t.match(run({ write: ({ isInFault }) => isInFault && result }, program), {
      result: 'passed',
      writes: { indeterminate: /^[1-9]/ }
    })
    t.match(outcome({ read: ({ atMs }) => atMs > 8_000 && result }, program), /^unknown: the final read/)
    t.match(outcome({ write: () => result }, program), /^workload.client: .* flush one line/)
  }
  t.match(
    outcome({ read: ({ isInFault }) => isInFault && { value: undefined } }, program),
    /^unknown: .* needs an array/
  )
  t.match(outcome({ read: () => ({ value: [] }) }, program), /^workload.client: .* instead of that value/)
})

t.test('the report has the time without writes, and says whether the other nodes saw a failover', async t => {
  const until = (untilMs, { isTotal = false } = {}) => ({
    ...{ lost: ['worker-1'], atMs: 2_000 },
    write: ({ atMs, node }) => atMs > 2_000 && atMs < untilMs && (isTotal || node !== 'worker-1') && fail
  })
  t.match(outcome(until(0), program), /no failover was seen/)
  t.match(outcome(until(7_000), program), /failover: writes resumed during the partition of db-0 \(5\.\ds\)/)
  t.match(outcome(until(11_000), program), /no failover happened/)
  const bounded = { ...program, longestOutage: { atMost: '4s' } }
  t.match(outcome(until(7_000), bounded), /^passed/)
  t.match(
    outcome(until(7_000, { isTotal: true }), bounded),
    /^failed: the longest time without a successful write was 5\.\ds/
  )
})

t.test('in the saved history, a process has one operation at a time, and none after an indeterminate one', async t => {
  const { runner, startedMs, tick, isFinished } = prepare({ write: ({ isInFault }) => isInFault && info }, program)
  for (const _ of runner.run(isFinished)) tick()
  const { history, report } = runner.check(startedMs, [fault])
  const events = [...toJepsenHistory({ operations: history, faults: [fault], series: [] }, report)] as Record<
    string,
    never
  >[]
  const typesOf = process => events.flatMap(event => (event.process === process ? event.type : [])).join('')
  t.strictSame(
    [...new Set(events.map(({ process }) => process))].filter(
      process => !/^(invokeok)*(invokeinfo)?$/.test(typesOf(process))
    ),
    ['nemesis']
  )
  const added = events.filter(({ type, f }) => type === 'ok' && f === 'add').map(({ value }) => value)
  t.strictSame(events.at(-1).value, added.sort())
})

t.test(
  'an interrupted read of a queue is saved as dequeues, because Jepsen cannot check an indeterminate drain',
  async t => {
    const cases = [
      ['ok', [1, 2], 'invoke drain null, ok drain 1,2'],
      ['fail', [], 'invoke drain null, fail drain null why'],
      ['info', [], 'invoke dequeue null, info dequeue null why'],
      ['fail', [1], 'invoke dequeue null, ok dequeue 1, invoke dequeue null, fail dequeue null why'],
      [
        'info',
        [1, 2],
        'invoke dequeue null, ok dequeue 1, invoke dequeue null, ok dequeue 2, invoke dequeue null, info dequeue null why'
      ]
    ] as const
    for (const [outcome, values, expected] of cases) {
      const found = { written: Int32Array.from(values), other: [] }
      const read = {
        kind: 'read',
        client: 0,
        invokedMs: 0,
        returnedMs: 9,
        value: null,
        outcome,
        failure: outcome === 'ok' ? '' : 'why',
        found
      }
      const events = [
        ...toJepsenHistory({ operations: [read], faults: [], series: [] }, { check: 'set', consumes: true })
      ]
      t.equal(
        events.map(({ type, f, value, error = '' }) => `${type} ${f} ${value} ${error}`.trim()).join(', '),
        expected
      )
      t.ok(events.every(({ index, process }, position) => index === position && process === 0))
    }
  }
)

t.test('a long run has its own values, even beside those of an earlier one', async t => {
  const values = new ValueSequence(7)
  values.avoid('100900001')
  const last = Array.from({ length: 250_000 }, () => values.next()).at(-1)
  t.strictSame(values.find(`100900001\n${last}\n${last + 1}`), {
    written: [last],
    other: ['100900001', `${last + 1}`],
    embedded: []
  })
})

t.test("a workload's files are inlined with Unix line ends, and its new fields are validated", async t => {
  t.match(
    readWorkloadFile('w.yaml', fileOf({ files: ['lib/a.sh'] }), name => `${name}\r\n`),
    { files: { 'a.sh': /^lib\/a.sh\n$/ } }
  )
  t.throws(() => readWorkloadFile('w.yaml', fileOf({ files: ['a/x', 'b/x'] }), String), /must have different names/)
  const cases = [
    [fileOf({ client: 'x' }), 'workload.write: cannot be combined with `client`'],
    [fileOf({ tolerate: ['duplicates'] }), 'a set can only tolerate lost, stale, duplicated'],
    [fileOf({ tolerate: null }), 'write [] to tolerate nothing'],
    [fileOf({ consumes: true, readEvery: '1s' }), 'workload.readEvery: is not known'],
    [fileOf({}, { wait: { failover: false } }), 'must be true'],
    [fileOf({}, { wait: { calls: 1 } }), 'needs the field `probes`']
  ]
  for (const [text, message] of cases) t.throws(() => parse(text), { message })
})

t.test('failures that differ only in their values and times are counted together', async t => {
  const write: Script = ({ isInFault, value, atMs }) =>
    isInFault && { ...fail, error: `${value} timed out after 2.${atMs}s` }
  t.strictSame(
    run({ write }, program).failures.map(({ reason }) => reason),
    ['$VALUE timed out after …s']
  )
})
