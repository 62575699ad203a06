// Tests `kabuki up` when many clusters start at once, when it is interrupted, and when its output is closed early. It
// also checks that suggested commands can be pasted into a shell.

import { type ChildProcess, spawn } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { assertMode, tempFolderEnv } from '../support/host.js'
import { isLong, skipUnlessLong } from '../support/long.js'
import { skipUnlessSignals, skipUnlessUnixShell } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import { command, kubectlEnv, type Output, portStart, run, runNode, until } from './cli-cluster-harness.js'

const smallClusterArgs = ['--nodes', '0', '--stores', '1']

interface UpProcess {
  readonly process: ChildProcess
  readonly ended: Promise<Output>
  readonly output: () => string
}

function spawnUp(args: readonly string[], env: Readonly<Record<string, string>> = {}): UpProcess {
  const child = spawn(process.execPath, [command, 'up', ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe']
  })
  t.teardown(() => child.kill('SIGKILL'))
  const output = { stdout: '', stderr: '' }
  child.stdout?.setEncoding('utf8').on('data', text => {
    output.stdout += text
  })
  child.stderr?.setEncoding('utf8').on('data', text => {
    output.stderr += text
  })
  const ended = new Promise<Output>(resolve => child.on('close', code => resolve({ code: code ?? -1, ...output })))
  return { process: child, ended, output: () => output.stdout + output.stderr }
}

/**
 * Runs kubectl with the kubeconfig passed as a flag. If the file in KUBECONFIG were missing, kubectl would fall back to
 * localhost:8080.
 */
const kubectl = (dataDir: string, ...args: string[]): Promise<Output> =>
  run(kubectlPath(), [`--kubeconfig=${path.join(dataDir, 'kubeconfig')}`, ...args], kubectlEnv(dataDir))

const isUp = ({ output }: UpProcess): boolean => output().includes('kabuki is up')
const isUpOrFailed = (instance: UpProcess): boolean => isUp(instance) || instance.output().includes('kabuki: ')

t.test(
  'six clusters that request the same port at once each get their own port and a matching kubeconfig',
  { skip: skipUnlessLong },
  async t => {
    const directory = testdir(t)
    const dataDirOf = (index: number): string => path.join(directory, String(index))
    const instances = Array.from({ length: 6 }, (_, index) =>
      spawnUp(['--data-dir', dataDirOf(index), '--port', String(portStart), ...smallClusterArgs])
    )
    await until('all are up', async () => instances.every(isUpOrFailed), 500_000)
    t.strictSame(
      instances.filter(instance => !isUp(instance)).map(({ output }) => output()),
      []
    )
    const apis = instances.map(({ output }) => /api +(\S+)/.exec(output())?.[1])
    t.equal(new Set(apis).size, instances.length, apis.join(' '))
    for (const index of [0, 5]) {
      await kubectl(dataDirOf(index), 'create', 'configmap', `of-${index}`)
      const listed = await kubectl(dataDirOf(index), 'get', 'configmaps', '-o', 'name')
      t.match(listed, { code: 0, stdout: new RegExp(`of-${index}`) })
      t.notMatch(listed.stdout, new RegExp(`of-${5 - index}`))
    }
    for (const instance of instances) instance.process.kill()
    t.strictSame(
      (await Promise.all(instances.map(({ ended }) => ended))).map(({ code }) => code),
      instances.map(() => 0)
    )
  }
)

t.test('when three clusters start at once in one directory, one runs and the others report the conflict', async t => {
  const dataDir = path.join(testdir(t), 'new')
  const args = ['--data-dir', dataDir, '--port', String(portStart), ...smallClusterArgs]
  const instances = [spawnUp(args), spawnUp(args), spawnUp(args)]
  await until('every process has started or failed', async () => instances.every(isUpOrFailed))
  const running = instances.filter(isUp)
  t.equal(running.length, 1)
  for (const instance of instances.filter(instance => !isUp(instance)))
    t.match(await instance.ended, {
      code: 1,
      stderr: `a cluster already runs on ${dataDir} (pid ${running[0]?.process.pid})`
    })
  t.hasStrict(await kubectl(dataDir, 'get', 'namespaces'), { code: 0 })
  const { stdout } = await runNode([command, 'status', '--data-dir', dataDir])
  t.match(stdout, /^leaders /m)
  t.notMatch(stdout, /^timing /m, 'status does not name the default timing')
  running[0]?.process.kill()
  await running[0]?.ended
})

t.test('kabuki up exits and leaves no files when it is interrupted during startup', async t => {
  const testDir = testdir(t, { temporary: {} })
  const temporary = path.join(testDir, 'temporary')
  const directories = (): string[] => readdirSync(temporary)
  const down = () => runNode([command, 'down', '--data-dir', path.join(temporary, directories()[0] as string)])
  const providers = [
    { kms: { apiVersion: 'v2', name: 'absent', endpoint: `unix://${pathToFileURL(testDir).pathname}/absent.sock` } }
  ]
  const typeMeta = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' }
  writeFileSync(
    path.join(testDir, 'kms'),
    JSON.stringify({ ...typeMeta, resources: [{ resources: ['*.*'], providers }] })
  )
  const missingKmsArgs = ['--nodes', '0', '--stores', '1', '--encryption-provider-config', path.join(testDir, 'kms')]
  const stopCases: [how: string, code: number, when: string, stop: (instance: UpProcess) => unknown][] = [
    ['Ctrl-C at the first output', 130, 'certificates ready', instance => instance.process.kill('SIGINT')],
    ['Ctrl-C', 130, 'machines started', instance => instance.process.kill('SIGINT')],
    ['SIGTERM', 143, 'machines started', instance => instance.process.kill('SIGTERM')],
    [
      'Ctrl-C twice',
      130,
      'machines started',
      instance => instance.process.kill('SIGINT') && instance.process.kill('SIGINT')
    ],
    ['kabuki down', 1, 'certificates ready', down],
    ['Ctrl-C before etcd responds', 130, 'waiting for etcd', instance => instance.process.kill('SIGINT')],
    ['kabuki down before etcd responds', 1, 'waiting for etcd', down]
  ]
  for (const [title, code, awaitedOutput, stop] of stopCases.filter((_, at) => isLong || at % 3 === 1)) {
    if (stop !== down && skipUnlessSignals) {
      t.pass(title, { skip: skipUnlessSignals })
      continue
    }
    // The cluster never becomes ready, because its etcd server or KMS plugin does not exist.
    const neverReadyArgs =
      awaitedOutput === 'waiting for etcd' ? ['--etcd-servers', 'http://127.0.0.1:1'] : missingKmsArgs
    const args = ['--ephemeral', '--port', String(portStart), ...neverReadyArgs]
    const instance = spawnUp(args, tempFolderEnv(temporary))
    await until(awaitedOutput, async () => instance.output().includes(awaitedOutput))
    await stop(instance)
    const { stderr, ...ended } = await instance.ended
    t.equal(ended.code, code, `${title}: ${stderr}`)
    t.notMatch(stderr, /\n\s+at /, 'no stack trace is printed')
    t.strictSame(directories(), [], title)
  }
})

t.test(
  'the cluster and commands tolerate a closed stdout, and suggested commands can be pasted into a shell',
  { skip: skipUnlessUnixShell },
  async t => {
    const dataDir = path.join(testdir(t), "it's here")
    mkdirSync(dataDir)
    const instance = spawnUp(['--data-dir', dataDir, '--port', String(portStart), ...smallClusterArgs])
    await until('kabuki up prints its first output', async () => instance.output() !== '')
    instance.process.stdout?.destroy()
    instance.process.stderr?.destroy()
    const kabuki = [process.execPath, command].map(arg => `'${arg}'`).join(' ')
    const sh = (line: string): Promise<Output> =>
      run('/bin/bash', ['-o', 'pipefail', '-c', `kabuki() { ${kabuki} "$@"; }; ${line}`], { dataDir })
    const errorOutput = await until('the cluster runs', async () => {
      const { stderr } = await sh('kabuki up --data-dir "$dataDir"')
      return stderr.includes('already runs') && stderr
    })
    for (const [, suggestedCommand] of errorOutput.matchAll(/`(kabuki status[^`]*)`/g))
      t.match(await sh(`${suggestedCommand}`), { code: 0, stdout: /^leaders/m }, `${suggestedCommand}`)
    await until('the cluster is ready', async () =>
      (await sh('kabuki status --data-dir "$dataDir"')).stdout.includes('store control-0')
    )
    t.equal((await sh('kabuki status --all --data-dir "$dataDir" | true')).code, 0)
    t.equal((await sh('kabuki --help | true')).code, 0)
    t.strictSame(
      (await sh('kabuki up --help')).stdout.split('\n').filter(line => line.length > 80),
      [],
      'help fits 80 columns'
    )
    t.equal((await sh('kabuki down --data-dir "$dataDir"')).code, 0)
    await until('the process has exited', async () => instance.process.exitCode !== null)
    t.equal(instance.process.exitCode, 0)
    t.notOk(existsSync(path.join(dataDir, 'control.sock')))
  }
)

t.test('a failed start with --detach prints the full error, and makes the data directory private', async t => {
  const folder = testdir(t, { 'scheduler.yaml': 'kind: Other\nparallelism: no', data: {} })
  const dataDir = path.join(folder, 'data')
  chmodSync(dataDir, 0o777)
  const args = [
    command,
    'up',
    '--data-dir',
    dataDir,
    '--port',
    String(portStart),
    '--scheduler-config',
    path.join(folder, 'scheduler.yaml')
  ]
  const [foreground, background] = [await runNode(args), await runNode([...args, '--detach'])]
  t.match(foreground.stderr, /scheduler\.yaml:\n {2}\w/)
  t.strictSame(background, foreground)
  assertMode(t, dataDir, 0o700)
})

t.test('kabuki envtest fails on Windows and suggests WSL', async t => {
  const windows = '--import=data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})'
  const { code, stderr } = await runNode([windows, command, 'envtest'])
  t.equal(code, 1)
  t.match(stderr, /^kabuki: envtest does not work on Windows itself: .* WSL/)
})
