// Tests pods under runc. It covers behaviour that only real containers have, which the suite shared by all runtimes
// leaves out.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skip = skipUnlessLong || containerSkipReason()
if (skip !== undefined) {
  t.plan(0, skip)
  process.exit()
}

const registry = await startRegistry(['busybox'])
const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-runc-'))
const cluster = await TestCluster.up({ args: ['--runtime', 'runc', '--nodes', '1'], env: { XDG_CACHE_HOME: home } })
t.teardown(async () => {
  await Promise.all([cluster.end(), registry.stop()])
  cluster.remove()
  fs.rmSync(home, { recursive: true, force: true })
})

const image = registry.image('busybox')
const sh = (script: string) => ({ command: ['sh', '-c', script] })
const waitForEvent = (name: string, pattern: RegExp) =>
  until(`${pattern}`, async () => pattern.test(await cluster.kubectlOk('events', '--for', `pod/${name}`)))
const waitForState = (name: string, state: string) =>
  until(`${name} is ${state}`, async () => (await cluster.get('pod', name)).status.containerStatuses?.[0].state[state])

async function createPod(name: string, container: object, extraSpec: object = {}): Promise<void> {
  const spec = { containers: [{ name: 'main', image, ...container }], restartPolicy: 'Never', ...extraSpec }
  fs.writeFileSync(`${home}/${name}.json`, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }))
  await cluster.kubectlOk('create', '-f', `${home}/${name}.json`)
}

async function runAndGetLog(name: string, container: object, extraSpec: object = {}): Promise<string> {
  await createPod(name, container, extraSpec)
  await waitForState(name, 'terminated')
  return cluster.kubectlOk('logs', name)
}

t.jobs = 4

void t.test('a container whose executable is missing terminates with StartError', async t => {
  t.equal(await runAndGetLog('absent', { command: ['absent'] }), '')
  t.match(await waitForState('absent', 'terminated'), {
    exitCode: 128,
    reason: 'StartError',
    message: /executable file not found/
  })
})

void t.test("a privileged pod with host namespaces cannot mount, and cannot see the node's processes", async t => {
  const script = `exec 2>/dev/null; mkdir /m; mount -t tmpfs own /m || echo no mount; unshare -U true || echo no users
    ls /proc/1/root/ || echo no root; ps -o comm | grep -c runc; grep -cE ' (/proc/sys|/sys|/dev/null) [a-z]+ ro' /proc/mounts`
  const container = { ...sh(script), securityContext: { privileged: true } }
  t.equal(
    await runAndGetLog('wide', container, { hostPID: true, hostIPC: true, hostNetwork: true }),
    'no mount\nno users\nno root\n0\n3\n'
  )
  t.ok(await waitForEvent('wide', /PrivilegesWithheld.*without SYS_ADMIN, SYS_PTRACE, NET_ADMIN, NET_RAW/))
})

void t.test(
  "containers share /dev/shm and the PID namespace, and a container's processes end with its main process",
  async t => {
    const initContainers = [{ name: 'first', image, ...sh('sleep 1000 & echo left >/dev/shm/file') }]
    const script = 'cat /dev/shm/file; ps -o comm | grep -c sleep; [ $$$$ != 1 ] && echo shared'
    t.equal(
      await runAndGetLog('shared', sh(script), { initContainers, shareProcessNamespace: true }),
      'left\n0\nshared\n'
    )
  }
)

void t.test('an exec probe that times out is killed', async t => {
  await createPod('slow', {
    command: ['sleep', '1000'],
    readinessProbe: { exec: sh('sleep 999; true'), periodSeconds: 1000 }
  })
  await waitForEvent('slow', /command timed out/)
  t.ok(
    await until(
      'the probe process has exited',
      async () => !(await cluster.kubectlOk('exec', 'slow', '--', 'ps')).includes('sleep 999')
    )
  )
})

void t.test('a container can have a terminal, and stdinOnce closes stdin after the first client', async t => {
  t.equal(await runAndGetLog('terminal', { ...sh('tty; echo $TERM'), tty: true }), '/dev/pts/0\r\nxterm\r\n')
  await createPod('reader', { ...sh('cat; echo ended'), stdin: true, stdinOnce: true })
  await waitForState('reader', 'running')
  const client = cluster.kubectlProcess('attach', '-i', 'reader')
  t.teardown(() => void client.kill('SIGKILL'))
  await waitForState('reader', 'terminated')
  t.equal(await cluster.kubectlOk('logs', 'reader'), 'ended\n')
})

void t.test('pods with hostUsers: false or a mount at /dev are rejected with an event', async t => {
  await createPod('users', sh('true'), { hostUsers: false })
  await createPod(
    'devices',
    { volumeMounts: [{ name: 'own', mountPath: '/dev' }] },
    { volumes: [{ name: 'own', emptyDir: {} }] }
  )
  t.ok(await waitForEvent('users', /hostUsers: false is not supported/))
  t.ok(await waitForEvent('devices', /cannot mount at \/dev/))
})
