// Tests `kabuki up` when many clusters start at once, when it is interrupted, and when its output is closed early. It
// also checks that suggested commands can be pasted into a shell.

import { type ChildProcess, spawn } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-layer.js'
import { unlessLong } from '../long.js'
import { command, kubectlEnv, node, type Output, portStart, run, runNode, until } from './cluster.js'

const small = ['--nodes', '0', '--stores', '1']

interface Up {
  readonly process: ChildProcess
  readonly ended: Promise<Output>
  readonly said: () => string
}

function up(args: readonly string[], env: Readonly<Record<string, string>> = {}): Up {
  const [file, ...words] = node
  const child = spawn(file, [...words, command, 'up', ...args], { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  t.teardown(() => child.kill('SIGKILL'))
  const output = { stdout: '', stderr: '' }
  child.stdout?.setEncoding('utf8').on('data', text => {
    output.stdout += text
  })
  child.stderr?.setEncoding('utf8').on('data', text => {
    output.stderr += text
  })
  const ended = new Promise<Output>(resolve => child.on('close', code => resolve({ code: code ?? -1, ...output })))
  return { process: child, ended, said: () => output.stdout + output.stderr }
}

/** Runs kubectl with the kubeconfig passed as a flag. `TestCluster` explains why. */
const kubectl = (dataDir: string, ...args: string[]): Promise<Output> =>
  run(kubectlPath(), [`--kubeconfig=${path.join(dataDir, 'kubeconfig')}`, ...args], kubectlEnv(dataDir))

const isUp = ({ said }: Up): boolean => said().includes('kabuki is up')
const isDecided = (one: Up): boolean => isUp(one) || one.said().includes('kabuki: ')

t.test(
  'six clusters that request the same port at once each get their own port and a matching kubeconfig',
  { skip: unlessLong },
  async t => {
    const directory = t.testdir()
    const dataDirOf = (at: number): string => path.join(directory, String(at))
    const all = Array.from({ length: 6 }, (_, at) => up(['--data-dir', dataDirOf(at), '--port', String(portStart), ...small]))
    await until('all are up', async () => all.every(isDecided), 500_000)
    t.strictSame(
      all.filter(one => !isUp(one)).map(({ said }) => said()),
      []
    )
    const apis = all.map(({ said }) => /api +(\S+)/.exec(said())?.[1])
    t.equal(new Set(apis).size, all.length, apis.join(' '))
    for (const at of [0, 5]) {
      await kubectl(dataDirOf(at), 'create', 'configmap', `of-${at}`)
      const listed = await kubectl(dataDirOf(at), 'get', 'configmaps', '-o', 'name')
      t.match(listed, { code: 0, stdout: new RegExp(`of-${at}`) })
      t.notMatch(listed.stdout, new RegExp(`of-${5 - at}`))
    }
    for (const one of all) one.process.kill()
    t.strictSame(
      (await Promise.all(all.map(({ ended }) => ended))).map(({ code }) => code),
      all.map(() => 0)
    )
  }
)

t.test('when three clusters start at once in one directory, one runs and the others report the conflict', { timeout: 300_000 }, async t => {
  const dataDir = path.join(t.testdir(), 'new')
  const args = ['--data-dir', dataDir, '--port', String(portStart), ...small]
  const all = [up(args), up(args), up(args)]
  await until('every process has started or failed', async () => all.every(isDecided))
  const running = all.filter(isUp)
  t.equal(running.length, 1)
  for (const one of all.filter(one => !isUp(one)))
    t.match(await one.ended, { code: 1, stderr: `a cluster already runs on ${dataDir} (pid ${running[0]?.process.pid})` })
  t.hasStrict(await kubectl(dataDir, 'get', 'namespaces'), { code: 0 })
  running[0]?.process.kill()
  await running[0]?.ended
})

t.test('kabuki up exits and leaves no files when it is interrupted during startup', { timeout: 300_000 }, async t => {
  const top = t.testdir({ temporary: {} })
  const temporary = path.join(top, 'temporary')
  const directories = (): string[] => readdirSync(temporary)
  const down = () => runNode([command, 'down', '--data-dir', path.join(temporary, directories()[0] as string)])
  const providers = [{ kms: { apiVersion: 'v2', name: 'absent', endpoint: `unix://${top}/absent.sock` } }]
  const head = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' }
  writeFileSync(path.join(top, 'kms'), JSON.stringify({ ...head, resources: [{ resources: ['*.*'], providers }] }))
  const withoutKeys = ['--nodes', '0', '--stores', '1', '--encryption-provider-config', path.join(top, 'kms')]
  const stops: [how: string, code: number, when: string, stop: (one: Up) => unknown][] = [
    ['Ctrl-C at the first output', 130, 'certificates ready', one => one.process.kill('SIGINT')],
    ['Ctrl-C', 130, 'machines started', one => one.process.kill('SIGINT')],
    ['SIGTERM', 143, 'machines started', one => one.process.kill('SIGTERM')],
    ['Ctrl-C twice', 130, 'machines started', one => one.process.kill('SIGINT') && one.process.kill('SIGINT')],
    ['kabuki down', 1, 'certificates ready', down],
    ['Ctrl-C before etcd responds', 130, 'waiting for etcd', one => one.process.kill('SIGINT')],
    ['kabuki down before etcd responds', 1, 'waiting for etcd', down]
  ]
  for (const [how, code, when, stop] of stops) {
    // The cluster never becomes ready, because its etcd server or KMS plugin does not exist.
    const obstacle = when === 'waiting for etcd' ? ['--etcd-servers', 'http://127.0.0.1:1'] : withoutKeys
    const args = ['--ephemeral', '--port', String(portStart), ...obstacle]
    const one = up(args, { TMPDIR: temporary })
    await until(when, async () => one.said().includes(when))
    await stop(one)
    const { stderr, ...ended } = await one.ended
    t.equal(ended.code, code, `${how}: ${stderr}`)
    t.notMatch(stderr, /\n\s+at /, 'no stack trace is printed')
    t.strictSame(directories(), [], how)
  }
})

t.test(
  'the cluster and commands tolerate a closed stdout, and suggested commands can be pasted into a shell',
  { timeout: 300_000 },
  async t => {
    const dataDir = path.join(t.testdir(), "it's here")
    mkdirSync(dataDir)
    const one = up(['--data-dir', dataDir, '--port', String(portStart), ...small])
    await until('kabuki up prints its first output', async () => one.said() !== '')
    one.process.stdout?.destroy()
    one.process.stderr?.destroy()
    const kabuki = [...node, command].map(word => `'${word}'`).join(' ')
    const sh = (line: string): Promise<Output> =>
      run('/bin/bash', ['-o', 'pipefail', '-c', `kabuki() { ${kabuki} "$@"; }; ${line}`], { dataDir })
    const refused = await until('the cluster runs', async () => {
      const { stderr } = await sh('kabuki up --data-dir "$dataDir"')
      return stderr.includes('already runs') && stderr
    })
    for (const [, pasted] of refused.matchAll(/`(kabuki status[^`]*)`/g))
      t.match(await sh(`${pasted}`), { code: 0, stdout: /^leaders/m }, `${pasted}`)
    await until('the cluster is ready', async () => (await sh('kabuki status --data-dir "$dataDir"')).stdout.includes('store control-0'))
    t.equal((await sh('kabuki status --all --data-dir "$dataDir" | true')).code, 0)
    t.equal((await sh('kabuki --help | true')).code, 0)
    t.strictSame(
      (await sh('kabuki up --help')).stdout.split('\n').filter(line => line.length > 80),
      [],
      'help fits 80 columns'
    )
    t.equal((await sh('kabuki down --data-dir "$dataDir"')).code, 0)
    await until('the process has exited', async () => one.process.exitCode !== null)
    t.equal(one.process.exitCode, 0)
    t.notOk(existsSync(path.join(dataDir, 'control.sock')))
  }
)

t.test('a failed start with --detach prints the full error, and makes the data directory private', async t => {
  const folder = t.testdir({ 'scheduler.yaml': 'kind: Other\nparallelism: no', data: {} })
  const dataDir = path.join(folder, 'data')
  chmodSync(dataDir, 0o777)
  const args = [command, 'up', '--data-dir', dataDir, '--scheduler-config', path.join(folder, 'scheduler.yaml')]
  const [before, behind] = [await runNode(args), await runNode([...args, '--detach'])]
  t.match(before.stderr, /scheduler\.yaml:\n {2}\w/)
  t.strictSame(behind, before)
  t.equal(statSync(dataDir).mode & 0o777, 0o700)
})

t.test('kabuki up fails on Windows and suggests WSL', async t => {
  const windows = '--import=data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})'
  const { code, stderr } = await runNode([windows, command, 'up', '--ephemeral'])
  t.equal(code, 1)
  t.match(stderr, /^kabuki: clusters do not run on Windows itself: .* WSL.*\n$/)
})
