// Tests the processes of an exploration's clusters: they are shared, a hung one is replaced, and a killed one leaves
// nothing behind.

import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { callControl, controlSocketPath } from '../../lib/io/control/node/index.js'
import { sustainedLoadOptions } from '../../lib/runtime/threads/index.js'
import { ClusterPool } from '../../lib/testing/explore/runner/cluster-pool.js'
import { skipUnlessLinux } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import { command as kabuki, until } from './cli-cluster-harness.js'

const linuxTest = { timeout: 600_000, skip: skipUnlessLinux }
const limitMs = 60_000
const command = [process.execPath, 'examples/explore/operator.mjs']
const crds = 'examples/explore/crd.yaml'

function readProcess(pid: number | string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}

t.test('the clusters of a pool share a tuned process, and their runs are repeated if it hangs', linuxTest, async t => {
  const intervals = t.capture(globalThis, 'setInterval', setInterval)
  const [pids, notices]: [number[], string[]] = [[], []]
  async function setup({ dataDir }): Promise<void> {
    const { pid } = await callControl(controlSocketPath(dataDir), { method: 'ping', params: {} }, limitMs)
    if (pids.push(pid) === 1)
      return void (await until('the process has ended', async () => readProcess(pids[0], 'cmdline') === ''))
    if (pids.length > 2) return
    t.equal(pid, pids[0], 'two clusters share a process')
    t.match(readProcess(pid, 'cmdline'), sustainedLoadOptions.join('\0'), 'it has the V8 options')
    process.kill(pid, 'SIGSTOP')
    for (const { args } of intervals()) for (let seconds = 0; seconds < 60; seconds++) args[0]()
    const ending = until('the process is killed', async () => readProcess(pid, 'cmdline') === '', limitMs)
    await t.resolves(ending, 'the watchdog ends it')
    await ending.catch(() => process.kill(pid, 'SIGKILL'))
  }
  const pool = new ClusterPool({ steps: [], command, program: { crds }, usesMainThread: true, setup }, 1_000)
  pool.notice = text => notices.push(text)
  t.teardown(() => pool.stop())
  const run = () => pool.run(() => ({ patienceMs: 100, lastStep: 'start' }), 'first', new AbortController().signal)
  await Promise.all([run(), run()])
  t.equal(pids.length, 4)
  t.match(notices, [/A run is repeated .* did not respond/])
})

t.test('a run is repeated if its cluster is killed, whatever error that causes', linuxTest, async t => {
  const [pids, notices]: [number[], string[]] = [[], []]
  async function setup(cluster): Promise<void> {
    const { pid } = await callControl(controlSocketPath(cluster.dataDir), { method: 'ping', params: {} }, limitMs)
    if (pids.push(pid) > 1) return
    cluster.reset = async () => {
      process.kill(pid, 'SIGKILL')
      await until('the process is gone', async () => !existsSync(`/proc/${pid}`), limitMs)
      throw new Error('the operator does not follow the clock')
    }
  }
  const pool = new ClusterPool({ steps: [], command, program: { crds }, usesMainThread: true, setup }, 1)
  pool.notice = text => notices.push(text)
  t.teardown(() => pool.stop())
  await pool.run(() => ({ patienceMs: 100, lastStep: 'start' }), 'first', new AbortController().signal)
  t.match(notices, [/A run is repeated .* was killed/])
})

t.test(
  'an exploration that is killed together with its clusters leaves no directory and no process',
  linuxTest,
  async t => {
    const folder = mkdtempSync(`${tmpdir()}/killed-`)
    const args = [kabuki, 'explore', 'examples/explore/steps', '--crds', crds, '--no-cache', '--out', testdir(t)]
    const child = spawn(process.execPath, [...args, '--', ...command], {
      detached: true,
      stdio: 'ignore',
      env: { ...process.env, TMPDIR: folder }
    })
    t.teardown(() => {
      child.kill('SIGKILL')
      rmSync(folder, { recursive: true, force: true })
    })
    const descendantsOf = (pid: number | string): string[] =>
      (readProcess(pid, `task/${pid}/children`).match(/\d+/g) ?? []).flatMap(child => [child, ...descendantsOf(child)])
    await until('the operator runs', async () =>
      descendantsOf(child.pid).some(pid => readProcess(pid, 'cmdline').startsWith(command.join('\0')))
    )
    const pids = descendantsOf(child.pid)
    process.kill(-child.pid, 'SIGKILL')
    await until('all processes have ended', async () => pids.every(pid => readProcess(pid, 'cmdline') === ''), limitMs)
    t.strictSame(
      readdirSync(folder).filter(name => name.startsWith('kabuki')),
      []
    )
  }
)
