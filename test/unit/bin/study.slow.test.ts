// Tests `kabuki study` as a user runs it.

import { spawn, spawnSync } from 'node:child_process'
import { on } from 'node:events'
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { testdir } from '../../support/testdir.js'

const command = resolve('dist/bundle/kabuki.js')
const elections = `cluster: { nodes: 0 }
vary: { cluster.electionTimeout: [500ms, 2s] }
steps:
  - wait: 1s
  - fault: { action: kill, targets: [store:leader], stayDown: true }
  - { wait: { parts: store, where: { leads: true }, count: 1 }, measure: new leader }`
const controller = `import { defineController } from 'kabuki/actors'
export default defineController({
  name: 'mine',
  for: { apiVersion: 'v1', kind: 'ConfigMap' },
  *reconcile(_ctx, { name }) {
    if (name === 'loop') for (;;) {}
    if (name === 'exit') process.exit(3)
    if (name === 'throw') throw new Error('try again')
    if (name === 'stuck') /^(a+)+$/.test('a'.repeat(60) + '!')
    for (const kept = []; name === 'memory'; ) kept.push(new Array(1e6).fill(1.5))
  }
})`
const withObjectNamed = name => `cluster: { nodes: 0, stores: 1 }
controllers: [mine.ts]
steps:
  - apply: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: ${name} } }]
  - wait: 1s
  - { expect: { get: configmaps } }`
const cwd = testdir(t, {
  'mine.ts': controller,
  'crashes.yaml': `${withObjectNamed('x')}\nvary: { 'steps[0].apply[0].metadata.name': [memory, stuck, loop, exit, throw, good] }`,
  'stuck.yaml': withObjectNamed('stuck'),
  'memory.yaml': withObjectNamed('memory'),
  'flags.yaml': elections.replace('nodes: 0', 'nodes: 0, flags: [--election-timeout=1000]'),
  'fixed.yaml': elections.replace('electionTimeout: [500ms, 2s]', 'nodeThreads: [each, one]'),
  'one-typo.yaml': elections.replace(/vary: .*/, `vary: { 'steps[1].fault.targets[0]': [worker-9, 'store:leader'] }`),
  'elections.yaml': elections,
  'threads.yaml': elections.replace('[500ms, 2s]', '[500ms]'),
  'series.yaml': `question: Wie schnell läuft’s?
cluster: { nodes: 0, stores: 1 }
series: { namespaces: { get: ns }, leaders: { metric: etcd_server_is_leader } }
steps: [{ wait: 1s }]`,
  'typo.yaml': elections.replace('store:leader', 'worker-9')
})
const kabuki = (...args) => spawnSync(process.execPath, [command, ...args], { cwd, encoding: 'utf8' })
const measuresOf = (...args) =>
  JSON.parse(kabuki('study', '-o', 'json', ...args).stdout).variants.map(({ measures }) => measures['new leader'])

t.test('the result depends on the seeds alone, and the playground opens its slowest run', async t => {
  const [short, long] = measuresOf('elections.yaml', '--seeds', '4', '--jobs', '2', '--html', 'page.html')
  t.ok(short.maxMs < long.minMs)
  t.strictSame(
    measuresOf('elections.yaml', '--seed', '3', '--seeds', '2', '--jobs', '1')[1].values,
    long.values.slice(2)
  )
  t.match(readFileSync(`${cwd}/page.html`, 'utf8'), long.highest.command)
  t.equal(kabuki(...long.highest.command.split(' ').slice(1), '--out', 'site').status, 0)
  t.ok(existsSync(`${cwd}/site/index.html`))
})

t.test('a study on threads saves the trace of an extreme', async t => {
  const [{ values, highest }] = measuresOf('threads.yaml', '--threads', '--seeds', '1')
  t.type(values[0], 'number')
  t.ok(existsSync(resolve(cwd, highest.command.split(' ').at(-1))))
})

t.test('a second start of a study keeps the traces of the first', async t => {
  const traceOf = () =>
    resolve(cwd, measuresOf('threads.yaml', '--threads', '--seeds', '1')[0].highest.command.split(' ').at(-1))
  const first = traceOf()
  const bytes = readFileSync(first)
  t.not(traceOf(), first)
  t.ok(readFileSync(first).equals(bytes))
})

t.test('a study does not start if it cannot save its traces', async t => {
  t.hasStrict(kabuki('study', 'threads.yaml', '--threads', '--seeds', '1', '--out', 'mine.ts/traces'), {
    status: 2,
    stdout: ''
  })
})

t.test('results that cannot be printed are saved', { skip: !existsSync('/dev/full') && 'needs /dev/full' }, async t => {
  const args = [command, 'study', 'threads.yaml', '--seeds', '1', '-o', 'csv']
  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', openSync('/dev/full', 'w'), 'pipe']
  })
  const [, file] = /saved in (.*), because/.exec(stderr)
  t.teardown(() => rmSync(dirname(file), { recursive: true }))
  t.equal(status, 2)
  t.match(readFileSync(file, 'utf8'), '1,500ms,1,passed')
})

t.test('an option that a host would not apply cannot vary', async t => {
  t.match(
    kabuki('study', 'flags.yaml', '--threads', '--allow-host-access').stderr,
    '--election-timeout=1000 in `flags`'
  )
  t.match(kabuki('study', 'fixed.yaml', '--seeds', '1').stderr, 'the simulator supports only each')
})

for (const host of ['--jobs=1', '--threads'])
  t.test(`with ${host}, a run that crashes or gets stuck has no verdict, and the others are kept`, async t => {
    const { status, stdout } = kabuki('study', 'crashes.yaml', '--seeds', '1', '-o', 'csv', host)
    t.equal(status, 2)
    t.match(stdout.split('\n').slice(1), [
      // The loop that allocates never ends either. On a busy machine, its time is up before its memory.
      /^1,memory,1,error,.*(ran out of memory|was stuck)/,
      /^2,stuck,1,error,.*was stuck/,
      /^3,loop,1,error,.*did not return/,
      /^4,exit,1,error,.*process.exit/,
      /^5,throw,1,passed,$/,
      /^6,good,1,passed,$/
    ])
  })

t.test('a comparison keeps the side that does not crash', async t => {
  const { status, stdout } = kabuki('study', 'memory.yaml', '--without', '1', '--seeds', '1', '-o', 'json')
  const { variants, comparisons } = JSON.parse(stdout)
  t.strictSame([status, variants.map(({ results }) => results[0] === 'error'), comparisons], [2, [true, false], []])
})

t.test('a single simulated run that gets stuck has no verdict', async t => {
  const { status, stdout } = kabuki('chaos', 'run', 'stuck.yaml', '--sim', '-o', 'json')
  t.equal(status, 2)
  t.match(JSON.parse(stdout), { result: 'error', errors: [/was stuck/] })
})

t.test('a mistake in one variant does not discard the runs of the others', async t => {
  const { status, stdout } = kabuki('study', 'one-typo.yaml', '--seeds', '1', '-o', 'csv')
  t.equal(status, 2)
  t.match(stdout, /\n1,worker-9,1,error,.*\n2,store:leader,1,passed/)
})

t.test('without its kill, a study has no election, on both hosts', async t => {
  for (const host of [
    ['--threads', '--seeds', '1'],
    ['--seeds', '6']
  ]) {
    const { status, stdout } = kabuki('study', 'threads.yaml', '--without', '2', '-o', 'json', ...host)
    const [{ side, frequency, why, command }] = JSON.parse(stdout).comparisons[0].differences
    t.strictSame([status, side, frequency.B.runs, why[0].type], [0, 'A', 0, 'fault'])
    t.match(why.at(-1).text, /became the leader/)
    t.equal(kabuki(...command.split(' ').slice(1), '--out', `site${host[0]}`).status, 0)
  }
})

t.test('a target that does not exist ends the study after its first seed', async t => {
  const { status, stdout, stderr } = kabuki('study', 'typo.yaml', '--seeds', '10000')
  t.strictSame([status, stdout], [2, ''])
  t.match(stderr, /typo.yaml:5: .*worker-9/)
})

t.test(
  'Ctrl-C prints the runs that have finished',
  { skip: process.platform === 'win32' && 'needs signals' },
  async t => {
    const child = spawn(process.execPath, [command, 'study', 'elections.yaml', '--seeds', '10000', '--jobs', '1'], {
      cwd
    })
    t.teardown(() => child.kill('SIGKILL'))
    const output = text(child.stdout)
    // On a busy machine, the first lines of progress come before any run has finished.
    for await (const [line] of on(child.stderr, 'data')) if (/\b[1-9]\d* of [\d,]+ runs/.test(line)) break
    child.kill('SIGINT')
    t.match(await output, /^Interrupted after [1-9]\d* of 20000 runs[\s\S]*MEDIAN/)
  }
)

t.test('saved results of the command and of study() join to those of one start', async t => {
  const { study } = await import(pathToFileURL(resolve('dist/bundle/index.js')).href)
  const file = resolve(cwd, 'series.yaml')
  const printed = kabuki('study', file, '--seeds', '1', '-o', 'json').stdout
  t.notMatch(printed, /[^\0-~]/, 'no code page can change the text')
  writeFileSync(resolve(cwd, 'a.json'), `\ufeff${printed.replaceAll('\n', '\r\n')}`, 'utf16le')
  writeFileSync(resolve(cwd, 'b.json'), JSON.stringify(await study(file, { seed: 2, seeds: 1 })))
  const progress = []
  const whole = await study(file, { seeds: 2, jobs: 1, onProgress: ({ finishedRuns }) => progress.push(finishedRuns) })
  t.strictSame(JSON.parse(kabuki('study', 'b.json', 'a.json', '-o', 'json').stdout), whole)
  t.strictSame([...new Set(progress)], [0, 1, 2])
  await t.rejects(study(file, { seeds: 0 }), /--seeds/)
  await t.rejects(study(file, { signal: AbortSignal.timeout(1) }), { name: 'TimeoutError' })
})

t.test('series are recorded on threads too', async t => {
  const { stdout } = kabuki('study', 'series.yaml', '--threads', '--seeds', '1', '-o', 'series-csv')
  t.match(stdout, /^variant,seed,time \(ms\),namespaces,leaders\n(.*\n)*1,1,\d+,4,1\n/)
})
