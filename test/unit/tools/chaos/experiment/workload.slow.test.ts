// Tests workloads of shell commands against scripted databases.

import t from 'tap'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { checkHistory } from '../../../../../lib/tools/chaos/experiment/workload/checks/check-history.js'
import { findNamedPods } from '../../../../../lib/tools/chaos/experiment/workload/target-command.js'
import { skipUnlessLong } from '../../../../support/long.js'

import {
  endMs,
  fileOf,
  losesWrites,
  lost,
  outcome,
  parse,
  passed,
  prepare,
  run,
  type Script,
  store
} from './scripted-database.js'

t.test('a set finds lost writes in any output format, and only if they are lost', async t => {
  const formats: Record<string, Script> = {
    lines: () => false,
    table: ({ stored }) =>
      ` value\r\n-----\r\n${stored.map(value => `| ${value} |\r\n`).join('')}(${stored.length} rows)\r\n`,
    json: ({ stored }) => JSON.stringify({ count: stored.length, stored }),
    logs: ({ stored, atMs }) => ({
      stdout: `12:00:01.100799999 session 0x${atMs > 0}\n[${stored.join(', ')}]`,
      stderr: '42\n'
    }),
    colours: ({ stored }) => stored.map((value, index) => `${index}) \u001b[32m"${value}"\u001b[0m`).join('\n'),
    decimals: ({ stored }) => stored.map(value => `${value}.00`).join('\n'),
    unseparated: ({ stored }) => stored.join('')
  }
  for (const [name, read] of Object.entries(formats)) {
    t.match(outcome({ read }), passed, name)
    t.match(outcome({ read, write: losesWrites }), lost, name)
  }
})

t.test('a write that fails, times out or prints an error may or may not have happened', async t => {
  for (const result of [
    { code: 1 },
    { kind: 'timeout' },
    { kind: 'unavailable', reason: 'down' },
    'READONLY replica',
    '',
    { stderr: 'refused' }
  ])
    for (const check of ['set', 'register']) {
      t.match(outcome({ write: call => call.isInFault && result }, { check }), /^passed/)
      t.match(outcome({ write: call => call.isInFault && store(call, result) }, { check }), /^passed/)
    }
  t.match(outcome({ write: call => call.isInFault && 'READONLY' }), /counted as failed .* "READONLY"/)
  t.match(outcome({ write: call => (call.isInFault ? '503' : store(call, '200')) }), /^passed.*\n.*"503"/)
  t.match(
    outcome({ write: call => (call.isInFault ? '503' : store(call, `${call.stored.length}`)) }),
    lost,
    'a counter is no status'
  )
})

t.test('output that only resembles an error does not hide lost writes', async t => {
  for (const text of ['stored after failover', 'failed over to db-1', 'stored with 0 errors'])
    t.equal(run({ write: call => call.isInFault && text }).result, 'unknown', text)
  let count = 0
  t.match(
    outcome({ write: call => call.isInFault && (count++ === 0 ? 'READONLY' : 'moved, and stored') }),
    /"READONLY".*"moved, and stored"/s
  )
})

t.test('values that no client wrote fail a set, but duplicates and the data of an earlier run do not', async t => {
  t.match(
    outcome({ read: ({ stored, isFinal }) => isFinal && [...stored, 42].join('\n') }),
    /^failed: .* no client wrote: 42$/
  )
  t.match(
    outcome({ write: call => call.isInFault && store(call, 'OK') && store(call, 'OK') }),
    /^passed.*\n.*more than once/
  )
  const stored = ['42']
  t.match(outcome({ stored }), passed)
  t.match(outcome({ stored, write: losesWrites }), lost)
})

t.test('the final read waits for a replica that is stale, loading or catching up', async t => {
  const reads: Script[] = [
    ({ stored }) => stored.slice(0, 20).join('\n'),
    () => 'LOADING',
    () => '',
    ({ stored, atMs }) => stored.slice(50 - Math.floor(atMs / 1000)).join('\n')
  ]
  for (const read of reads)
    t.match(outcome({ read: call => call.isFinal && call.atMs < 50_000 && read(call) }), /^passed/)
})

t.test('a final read that cannot be trusted gives no verdict', async t => {
  const reads: [Script, RegExp][] = [
    [({ isFinal }) => isFinal && { kind: 'timeout' }, /reached its `timeout`/],
    [({ isFinal }) => isFinal && { kind: 'overflow' }, /exceeds 16 MiB/],
    [({ stored }) => stored.length > 30 && { code: 1, stderr: 'too long\n\tUse pages.' }, /exited with 1: too long$/],
    [({ stored }) => stored.slice(0, 100).join('\n'), /lacks the newest values/]
  ]
  for (const [read, summary] of reads) t.match(run({ read }), { result: 'unknown', summary })
})

t.test('the loss of all data fails the run', async t => {
  for (const result of [{ code: 1, stdout: 'no such table' }, 'no such table'])
    for (const fields of [{}, { check: 'register' }]) {
      const gone: Script = ({ atMs }) => atMs > 9_000 && result
      t.match(outcome({ read: gone, write: gone }, fields), /^failed: the data of \d+ .* was lost, .*no such table/)
    }
  t.match(outcome({ read: ({ isFinal }) => isFinal && '' }), /^failed: (\d+) of \1 acknowledged writes were lost/)
})

t.test('a reply with new words excuses no lost write', async t => {
  for (const reply of ['stored in zone west', 'OK, but a replica is unavailable', { stdout: 'OK', stderr: 'refused' }])
    for (const check of ['set', 'register']) {
      t.match(
        outcome({ write: call => call.isInFault && reply }, { check }),
        /^unknown: data was lost if \d+ writes with new output/
      )
      t.match(outcome({ write: call => call.isInFault && store(call, reply) }, { check }), passed)
    }
  t.match(outcome({ write: call => (call.isInFault ? 'west' : call.atMs > 9_000 && store(call, 'west')) }), lost)
})

t.test('a loss some seconds after healing is found', async t => {
  t.match(outcome({ read: ({ stored, atMs }) => atMs > endMs + 8_000 && stored.toSpliced(105, 5).join('\n') }), lost)
  t.match(outcome({}, { within: '1ms' }), passed)
})

t.test('a replica that lacks values is named, and prevents a pass after the settle time', async t => {
  const until =
    (untilMs: number): Script =>
    ({ stored, isFinal, atMs }) =>
      isFinal && atMs < untilMs && stored.length % 5 === 0 && stored.slice(9).join('\n')
  t.match(outcome({ read: until(endMs + 5_000) }), /^passed.*\ntolerated `stale`/)
  t.match(outcome({ read: until(endMs + 20_000) }), /^unknown: .*replicas may disagree/)
  t.match(outcome({ read: until(Number.POSITIVE_INFINITY) }), /^failed: the replicas still disagree about 9 values/)
})

t.test('a read of only the newest values is told from the loss of the oldest', async t => {
  t.match(outcome({ read: ({ stored }) => stored.slice(-100).join('\n') }), /^unknown: .* stays at 100 values/)
  t.match(
    outcome({ read: ({ stored, isFinal }) => isFinal && stored.slice(50).join('\n') }),
    /^failed.*\n.*the oldest ones/
  )
})

t.test('queues and stacks are drained, even if reading an empty one fails', async t => {
  for (const take of ['shift', 'pop'] as const)
    for (const empty of ['', { code: 1 }]) {
      const read: Script = ({ stored }) => stored[take]() ?? empty
      t.match(outcome({ read }, { consumes: true }), passed)
      t.match(outcome({ read, write: losesWrites }, { consumes: true }), lost)
    }
})

t.test('an invented value among text causes a warning, unless it was there before', async t => {
  const read: Script = ({ stored, isFinal }) => JSON.stringify({ values: isFinal ? [...stored, 987654321] : stored })
  t.match(outcome({ read }), /^passed.*\n.*987654321, which no client wrote/)
  t.match(outcome({ read, stored: ['987654321'] }), passed)
})

t.test('a register has no verdict if reads fail as they did without a value', async t => {
  const read: Script = ({ stored, isInFault }) =>
    (stored.length === 0 || isInFault) && { code: 1, stderr: 'no such key' }
  t.match(outcome({ read }, { check: 'register' }), /^unknown: .*no such key.*may have been lost/)
})

t.test(
  'the limit of operations gives no verdict, and the final read still waits for healing',
  { skip: skipUnlessLong },
  async t => {
    const { runner, startedMs, tick } = prepare(
      { write: ({ atMs }) => atMs > 0 && { code: 1 } },
      { clients: 20, every: '20ms', within: '1s' }
    )
    const clients = runner.run(() => false)
    while (tick() < 5_000_000) clients.next()
    t.equal(runner.check(startedMs, []), undefined)
    t.throws(() => runner.awaitWrites(1, 0).next(), { message: /limit of 1000000/, path: 'workload' })
  }
)

t.test('writes near another step are no evidence about a fault', async t => {
  const steps = [{ description: 'the step "apply"', atMs: 1_000, untilMs: 1_100, isOtherStep: true }]
  t.match(
    outcome({ steps, write: ({ atMs }) => atMs > 2_000 && atMs < 11_000 && { code: 1 } }),
    /^unknown: no write was acknowledged/
  )
})

t.test('too few writes, or none near the fault, give no verdict', async t => {
  t.match(outcome({}, { every: '10s' }), /^unknown: only 4 of 4 writes succeeded/)
  t.match(
    outcome({ write: ({ atMs }) => atMs > 2_000 && atMs < 11_000 && { code: 1 } }),
    /^unknown: no write was acknowledged during/
  )
})

t.test('a pass warns if no client reached the isolated side of a partition', async t => {
  t.match(outcome({ isolated: ['pod/default/db-0'] }), /split brain/)
  t.match(
    outcome({
      isolated: ['worker-1'],
      write: ({ node, isInFault }) => isInFault && node === 'worker-1' && { code: 1 }
    }),
    /split brain/
  )
  for (const name of ['worker-1', 'control-0']) t.match(outcome({ isolated: [name] }), passed)
})

t.test('a pass warns that one power loss can miss a short delay in syncing', async t => {
  t.match(outcome({ unpowered: ['worker-1'] }), /^passed.*\n.*by chance/)
})

t.test('commands that cannot show a loss are rejected before the first step', async t => {
  t.match(outcome({ write: () => '', read: () => '' }), /^workload.read: .* instead of that value/)
  t.match(
    outcome({ write: ({ node }) => node === 'worker-3' && { code: 127 } }),
    /^workload.write: .* must have this program/
  )
  t.match(outcome({ read: ({ stored }) => stored.at(-1) ?? '' }), /omits earlier values/)
  t.match(outcome({ read: ({ stored }) => [...stored, stored.length].join('\n') }), /print only the values/)
  t.match(outcome({ read: ({ stored }) => stored.join('\n') }, { check: 'register' }), /several values/)
})

t.test('reads that consume a queue are combined', async t => {
  const read: Script = ({ stored }) => stored.splice(0, 50).join('\n')
  t.match(outcome({ read }), /`consumes: true`/)
  t.match(outcome({ read }, { consumes: true }), passed)
  t.match(outcome({ read, write: losesWrites }, { consumes: true }), lost)
  const interrupted: Script = call => (call.stored.length > 100 ? read(call) && { kind: 'timeout' } : read(call))
  t.match(outcome({ read: interrupted }, { consumes: true }), /^unknown: a failed read may have consumed/)
})

t.test('a register fails for stale, empty and invented reads, but not for errors', async t => {
  const during = (read: Script, fields = {}) =>
    outcome({ read: call => call.isInFault && read(call) }, { check: 'register', ...fields })
  t.match(
    during(({ stored }) => stored[5]),
    /^failed: at 8.\ds, during the partition of db-0, .* read 100700006, although the newer value/
  )
  t.match(
    during(() => '(nil)'),
    /^failed: .* read nothing/
  )
  t.match(
    during(() => '42'),
    /^failed: .* read 42, which no client wrote/
  )
  for (const error of ['LOADING', { stderr: 'refused' }, { code: 1 }])
    t.match(
      during(() => error),
      /^passed/
    )
  t.match(
    during(() => '', { read: 'get 2>/dev/null | tail -1' }),
    /^unknown: .* hides errors/
  )
  t.match(
    outcome({ read: ({ isFinal }) => isFinal && { kind: 'timeout' } }, { check: 'register' }),
    /^unknown: the final read/
  )
})

t.test('a register is read before it is overwritten after an outage', async t => {
  const crash: Script = ({ atMs, stored }) => atMs > 2_000 && atMs < 10_000 && stored.splice(5) && { code: 1 }
  for (let everyMs = 100; everyMs <= 300; everyMs += 100)
    t.match(outcome({ read: crash, write: crash }, { check: 'register', clients: 1, every: `${everyMs}ms` }), /^failed/)
})

t.test('an exhausted checker gives no verdict', async t => {
  const history = [
    {
      kind: 'write',
      node: 'a',
      invokedMs: 0,
      returnedMs: 1,
      value: '1',
      failure: '',
      client: 0,
      outcome: 'ok',
      isFinal: false
    }
  ] as const
  const { workload } = parse(fileOf({ check: 'register' }))
  t.match(checkHistory({ workload, history, initialReadFailure: '', faults: [], stepsMax: 0 }).report, {
    result: 'unknown',
    summary: /gave up/
  })
})

t.test('the report stays small however many writes are lost', async t => {
  const report = run({ write: losesWrites }, { clients: 20, every: '20ms' })
  t.strictSame([report.writes.lost > 500, report.anomalies.length], [true, 100])
})

t.test('a command names a pod by its name, address or DNS name', async t => {
  const pod = (name, namespace, podIP) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace },
    spec: {},
    status: { phase: 'Running', podIP }
  })
  const pods = [
    pod('db-1', 'default', '10.0.0.1'),
    pod('db-10', 'default', '10.0.0.10'),
    pod('db-1', 'shop', '10.0.0.2')
  ]
  const find = text => findNamedPods(text, pods, 'default').map(found => pods.indexOf(found as never))
  for (const text of [
    'db-1\r\n',
    'pod/db-1',
    '10.0.0.1\n6379',
    'http://db-1.db:2379, true',
    'app@db-1.db.default.svc.',
    '10-0-0-1.default.pod'
  ])
    t.strictSame(find(text), [0], text)
  t.strictSame(['db-1.db.shop.svc', 'db-1 db-10', 'db'].map(find), [[2], [0, 1], []])
})

t.test('an invalid workload is rejected with its path', async t => {
  const kill = target => ({ fault: { action: 'kill', power: true, targets: [target] } })
  const cases = [
    [fileOf({ read: undefined }), 'workload.read: is required'],
    [fileOf({ check: 'queue' }), 'workload.check: must be set or register'],
    [fileOf({ check: 'register', consumes: true }), 'workload.consumes: is not known'],
    [fileOf({}, kill({ podFrom: 'a' })), 'use nodeFrom'],
    [fileOf({}, kill({ run: 'a' })), 'exactly one of podFrom, nodeFrom, podOf and nodeOf'],
    [JSON.stringify({ steps: [kill({ nodeFrom: 'a' })] }), 'this experiment has none'],
    ['steps: [{ wait: { writes: 1 } }]', 'this experiment has none']
  ]
  for (const [text, message] of cases) t.throws(() => parse(text), { message })
  t.throws(() => readSubmittedExperiment({ text: fileOf() }), {
    message: 'workload: the dashboard cannot run its clients'
  })
})

t.test('a database that kabuki only imitates neither passes nor fails', async t => {
  for (const imitation of ['stand-in', 'simulated'])
    for (const write of [undefined, losesWrites])
      t.match(run({ imitation, write }), {
        result: 'unknown',
        summary: /imitates .*pod\/db-0.*runc/,
        anomalies: { length: 0 }
      })
})

t.test('a power loss that could not lose unsynced data gives no pass', async t => {
  const claim = { persistentVolumeClaim: { claimName: 'data' } }
  const faultyVolumes = [{ pods: [{ namespace: 'default', name: 'db-0' }], detectsSync: true }]
  const resultOf = fields => run({ unpowered: ['worker-1'], ...fields }).result
  t.match(outcome({ unpowered: ['worker-1'], volumes: [claim] }), /^unknown: .*pod\/db-0.*StorageClass faulty/)
  t.equal(resultOf({ volumes: [{ hostPath: { path: '/data' } }] }), 'unknown')
  t.equal(resultOf({ volumes: [claim, claim], faultyVolumes }), 'unknown', 'the data may be on the other claim')
  t.equal(resultOf({ volumes: [claim, { emptyDir: {} }], faultyVolumes }), 'passed')
  t.equal(resultOf({ volumes: [claim], unpowered: ['worker-2'] }), 'passed', 'the database kept its power')
  t.equal(resultOf({ volumes: [claim], write: losesWrites }), 'failed', 'a real disk would lose at least as much')
})

t.test('a loss is not blamed on a database whose syncs kabuki could not see', async t => {
  const faultyVolumes = [{ pods: [{ namespace: 'default', name: 'db-0' }], detectsSync: false }]
  const database = { unpowered: ['worker-1'], volumes: [{ persistentVolumeClaim: {} }], faultyVolumes }
  t.match(outcome({ ...database, write: losesWrites }), /^unknown: .*install perl/)
  t.equal(run(database).result, 'passed')
})

t.test('each fault needs writes near it, and an operation during it', async t => {
  const early = { description: 'the kill of db-0', atMs: 7_000, untilMs: 7_100 }
  const write: Script = ({ atMs }) => atMs > 1_000 && atMs < 7_500 && { code: 1 }
  t.match(outcome({ steps: [early], write }), /^unknown: no write was acknowledged .* the kill of db-0:/)
  const brief = { description: 'the pause of db-0', atMs: 1_200, untilMs: 1_800 }
  t.match(outcome({ steps: [brief] }, { clients: 1, every: '1s' }), /^unknown: no operation ran during the pause/)
})
