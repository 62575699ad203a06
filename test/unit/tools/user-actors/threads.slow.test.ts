// Tests that `kabuki run` applies faults on real threads, and exits with the verdict.

import { spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { RunEventPrinter } from '../../../../bin/format/actor-event-printer.js'
import type { Fault } from '../../../../lib/faults/index.js'
import { catalogUrl } from '../../../../lib/hosts/threads/index.js'
import { TraceReader } from '../../../../lib/runtime/trace/index.js'
import { loadSystem } from '../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'
import { runOnThreads } from '../../../../lib/tools/user-actors/threads/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLong } from '../../../support/long.js'
import { skipUnlessSignals } from '../../../support/prerequisites.js'

const timeout = 120_000
const command = fileURLToPath(new URL('../../../../bundle/kabuki.js', import.meta.url))
const directory = mkdtempSync(join(tmpdir(), 'kabuki-threads-'))
afterFile(() => rmSync(directory, { recursive: true }))

/**
 * Writes a system in which a client keeps incrementing a counter, and both log anything unusual. `handler` is inserted
 * into the counter's handler.
 */
function systemFile(name: string, handler = '', always = 'true'): string {
  const file = join(directory, name)
  writeFileSync(
    file,
    `import { ask, defineSystem, start } from 'kabuki/actors'
    const counter = {
      init: (ctx, _, saved) => (saved && ctx.log('finds what it saved'), { count: 0, last: 0, ...saved }),
      on: { add(ctx, state, { number }) {
        ${handler}
        if (number === state.last) ctx.log('hears it twice')
        Object.assign(state, { count: state.count + 1, last: number })
        ctx.save(state)
        ctx.show({ count: state.count })
      } }
    }
    const client = {
      init: ctx => (ctx.timer('ask', 0), { number: 0, atMs: ctx.nowMs }),
      timers: { *ask(ctx, state) {
        const added = yield* ask('a/counter', 100, 'add', { number: ++state.number })
        if (!added.ok) ctx.log(added.error.code)
        if (ctx.nowMs > state.atMs + 3e6) ctx.log('an hour has passed')
        state.atMs = ctx.nowMs
        ctx.timer('ask', 20)
      } }
    }
    export default defineSystem({
      machines: { a: { counter: start(counter) }, client: { client: start(client) } },
      always: { few: facts => ${always} }
    })`
  )
  return file
}

const onlyLong = { skip: skipUnlessLong, timeout: 3 * timeout }

t.test(
  'power loss, disk failure, duplication and a clock jump take effect, and none is mistaken for a rule violation',
  onlyLong,
  async t => {
    const compiled = compile(systemFile('counter.js'))
    const system = loadSystem(await importCompiled(compiled))
    const rows: readonly (readonly [readonly Fault[], readonly RegExp[]])[] = [
      [
        [{ action: 'kill', targets: ['a'], power: true, forMs: 150 }],
        [/is down: power lost/, /restarted/, /finds what it saved/]
      ],
      [[{ action: 'fail-disk', targets: ['a'], share: 1, forMs: 150 }], [/counter +is down: .*EIO/, /restarted/]],
      [
        [
          { action: 'duplicate', targets: ['a'], share: 1 },
          { action: 'jump', targets: ['client'], byMs: 3_600_000 }
        ],
        [/hears it twice/, /an hour has passed/]
      ]
    ]
    for (const [faults, effects] of rows) {
      // Repeat the faults at growing intervals until all effects have been seen, because a thread may be slow to start.
      const schedule = Array.from({ length: 7 }, (_, round) =>
        faults.map(fault => ({ atUs: 200_000 * (2 ** (round + 1) - 1), deed: fault }))
      ).flat()
      const enough = new AbortController()
      let unseen = effects
      const { printEvent } = new RunEventPrinter(system.addresses, line => {
        unseen = unseen.filter(effect => !effect.test(line))
        if (unseen.length === 0) enough.abort()
      })
      const { verdict } = await runOnThreads({
        system,
        compiled,
        catalogUrl,
        seed: 1,
        schedule,
        settleMs: 0,
        signal: enough.signal,
        onEvent: printEvent
      })
      t.strictSame([unseen, verdict.failure], [[], undefined], faults[0]?.action)
    }
  }
)

t.test(
  'a regular expression that hangs is reported with its actor and message, in the simulator and on threads',
  onlyLong,
  async t => {
    const file = systemFile('backtracks.js', "/(a+)+b/.test('a'.repeat(99))")
    const stdout = /a\/counter, handling add from client\/client, did not return within 10 s\. .*regular expression/
    for (const args of [['sim'], ['sim', '--trace', join(directory, 'hung.trace')], ['run', '--for', '1m']])
      t.match(
        spawnSync(process.execPath, [command, ...args, file], { encoding: 'utf8', timeout }),
        { status: 1, stdout },
        args.join(' ')
      )
  }
)

t.test('a violated rule or invariant ends the run and is named in the output', async t => {
  const rows = [
    [
      systemFile('loop.js', 'for (;;);'),
      /a\/counter, handling add from client\/client, did not return .* at .*loop\.js:5/
    ],
    [
      systemFile('many.js', '', "!(facts['a/counter'].count > 2)"),
      /violated at .*: always: few\n +a\/counter +count=3\n/
    ]
  ] as const
  for (const [file, stdout] of rows)
    t.match(spawnSync(process.execPath, [command, 'run', file, '--for', '1m'], { encoding: 'utf8' }), {
      status: 1,
      stdout
    })
})

t.test(
  'saved state survives a kill, and Ctrl-C ends the run with a verdict, a complete trace and no leftover folder',
  { skip: skipUnlessSignals },
  async t => {
    const [scratch, trace] = [join(directory, 'scratch'), join(directory, 'run.trace')]
    mkdirSync(scratch)
    // This seed kills the counter early.
    const flags = ['--for', '2m', '--faults', 'kill', '--seed', '18', '--trace', trace]
    const child = spawn(process.execPath, [command, 'run', systemFile('calm.js'), ...flags], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, TMPDIR: scratch }
    })
    t.teardown(() => child.kill('SIGKILL'))
    const ended = new Promise(resolve => child.once('exit', resolve))
    let output = ''
    for await (const chunk of child.stdout.setEncoding('utf8')) {
      output += chunk
      if (output.includes('finds what it saved') && !child.killed) child.kill('SIGINT')
    }
    t.equal(await ended, 130)
    t.match(output, /it was interrupted\.\nNo invariant was violated/)
    t.match(output, /fault +kill a\b.*counter +is down.*counter +restarted/s)
    t.strictSame(readdirSync(scratch), [])
    const records = new TraceReader().parseChunk(readFileSync(trace, 'utf8'))
    t.ok(records.some(record => record.what === 'message' && record.type === 'add' && record.text.startsWith('number')))
  }
)

t.test('changes to published state are printed only with --show-changes', async t => {
  const file = systemFile('changes.js', '', "!(facts['a/counter'].count > 2)")
  const run = (...flags: string[]): string =>
    spawnSync(process.execPath, [command, 'run', file, '--for', '1m', ...flags], { encoding: 'utf8' }).stdout
  const quiet = run()
  t.match(quiet, /count=3/)
  t.notMatch(quiet, /shows/)
  // The client may start first.
  t.match(run('--show-changes'), /a\/counter +shows count=1\n(.*client +timeout\n)*.*shows count=2\n/)
})

t.test("under npx, hints get the prefix and the actors' logs do not", async t => {
  const file = systemFile('hint.js', "ctx.log('see `kabuki status`')", "!(facts['a/counter'].count > 2)")
  const env = { ...process.env, npm_lifecycle_script: 'kabuki' }
  const { stdout } = spawnSync(process.execPath, [command, 'run', file, '--for', '1m'], { encoding: 'utf8', env })
  t.match(stdout, 'see `kabuki status`')
  t.match(stdout, 'try next: npx --no-install kabuki sim ')
})

t.test('a flood of log lines is truncated, with a count of the omitted lines', async t => {
  const lines: string[] = []
  const printer = new RunEventPrinter(['a/x'], line => lines.push(line))
  for (let atUs = 0; atUs < 150; atUs++)
    printer.printEvent({ what: 'logged', atUs, address: 'a/x', text: 'two\nlines' })
  printer.end()
  t.equal(lines.join('\n').split('\n').length, 101)
  t.match(lines.at(-1), 'and 50 more')
})
