// Tests that every command with a verdict keeps the exit code 1 for a failed check, and 0 for a pass with evidence.

import { spawnSync } from 'node:child_process'
import { openSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { startCluster } from '../../../lib/index.js'
import { skipUnlessLinux } from '../../support/prerequisites.js'
import { testdir } from '../../support/testdir.js'
import { registerSource, writeSystemFile } from '../tools/user-actors/fixture-run-user-files.js'

const command = fileURLToPath(new URL('../../../bundle/kabuki.js', import.meta.url))
const header = '{"format":"kabuki history","version":1,"kind":"register"}\n'
const write = '{"op":"write","client":"a","key":"x","from":0,"until":10,"value":1}\n'
const folder = testdir(t, {
  'empty.jsonl': header,
  'good.jsonl': header + write,
  'crash.cjs': "process.stdout.write = () => setImmediate(() => { throw new Error('a bug') })"
})
const node = (args, options = {}) => spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', ...options })
const kabuki = (...args) => node([command, ...args])

t.test('a mistake gives 2 if the command has a verdict, and otherwise 1', async t => {
  const rows = {
    'chaos run --nope': 2,
    'chaos rn': 2,
    'chaos kill worker-1 --wait': 2,
    'chaos kill worker-1': 1,
    'check --nope good.jsonl': 2,
    'check good.jsonl --html missing/report.html': 2,
    'run missing.ts': 2,
    'sim --seeds 0': 2,
    'study --nope': 2,
    'status --nope': 1
  }
  for (const [args, code] of Object.entries(rows)) t.equal(kabuki(...args.split(' ')).status, code, args)
  t.equal(kabuki('check', '--help').status, 0)
})

t.test('a crash and an undecided history give 2', async t => {
  t.equal(kabuki('check', 'good.jsonl').status, 0)
  t.equal(kabuki('check', 'empty.jsonl').status, 2)
  t.equal(node(['--require', join(folder, 'crash.cjs'), command, 'check', 'good.jsonl']).status, 2)
})

t.test('a pass that cannot be printed gives 2', { skip: skipUnlessLinux }, async t => {
  const stdio = ['ignore', openSync('/dev/full', 'w'), 'pipe']
  t.match(node([command, 'check', 'good.jsonl'], { stdio }), { status: 2, stderr: /cannot be written \(ENOSPC\)/ })
})

t.test('a report that is cut off in its file gives 2', { skip: skipUnlessLinux }, async t => {
  const script = 'printf %500s > report; ulimit -f 1; exec "$@" >> report'
  const args = ['-c', script, 'sh', process.execPath, command, 'check', 'good.jsonl']
  t.match(spawnSync('sh', args, { cwd: folder, encoding: 'utf8' }), {
    status: 2,
    stderr: /cannot be written \(EFBIG\)/
  })
})

t.test('random faults do not pass without a fault', async t => {
  const file = writeSystemFile(registerSource({ saves: true, faults: ['kill'] }))
  const noFault = { status: 2, stdout: /no fault was injected/ }
  t.match(kabuki('sim', file, '--seed', '1', '--for', '100ms'), noFault)
  t.equal(kabuki('sim', file, '--seed', '1', '--for', '100ms', '--faults', 'none').status, 0)
  const missedStep = kabuki('sim', file, '--strikes', 'none', '--steps', 'kill:a/store@saved.9999:1ms')
  t.match(missedStep, { status: 2, stdout: /its\s+event\s+never\s+happened/ })
  t.match(kabuki('run', file, '--seed', '1', '--for', '100ms'), { status: 2 })
  t.match(kabuki('sim', '--workload', 'kv', '--for', '1ms', '--faults', 'kill'), noFault)
  t.match(kabuki('chaos', 'run', '--seed', '1', '--for', '1ms'), noFault)
})

t.test('random faults check the API by default, and do not pass if they check nothing', async t => {
  const cluster = await startCluster()
  t.teardown(() => cluster.stop())
  const args = ['chaos', 'run', '--seed', '1', '--for', '3s', '--data-dir', cluster.dataDir]
  const checked = JSON.parse(kabuki(...args, '--faults', 'slow', '-o', 'json').stdout)
  t.ok(checked.operations > 0)
  t.match(kabuki(...args, '--faults', 'slow', '--no-check'), { status: 2, stdout: /nothing was checked/ })
  t.match(kabuki(...args, '--faults', 'kill-pod', '--no-check'), { status: 2, stdout: /no fault had an effect/ })
})
