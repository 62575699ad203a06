// Tests pods under runc. It covers behaviour that only real containers have, which the suite shared by all runtimes leaves out.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { unlessLong } from '../long.js'
import { TestCluster, until } from './cluster.js'
import { startRegistry } from './containers/registry.js'
import { whyNoContainers } from './containers/system.js'

const skip = unlessLong || whyNoContainers()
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
const event = (name: string, pattern: RegExp) =>
  until(`${pattern}`, async () => pattern.test(await cluster.kubectlOk('events', '--for', `pod/${name}`)))
const stateOf = (name: string, state: string) =>
  until(`${name} is ${state}`, async () => (await cluster.get('pod', name)).status.containerStatuses?.[0].state[state])

async function create(name: string, container: object, more: object = {}): Promise<void> {
  const spec = { containers: [{ name: 'main', image, ...container }], restartPolicy: 'Never', ...more }
  fs.writeFileSync(`${home}/${name}.json`, JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }))
  await cluster.kubectlOk('create', '-f', `${home}/${name}.json`)
}

async function logOf(name: string, container: object, more: object = {}): Promise<string> {
  await create(name, container, more)
  await stateOf(name, 'terminated')
  return cluster.kubectlOk('logs', name)
}

t.jobs = 4

void t.test('a container whose executable is missing terminates with StartError', async t => {
  t.equal(await logOf('absent', { command: ['absent'] }), '')
  t.match(await stateOf('absent', 'terminated'), { exitCode: 128, reason: 'StartError', message: /executable file not found/ })
})

void t.test("a privileged pod with host namespaces cannot mount, and cannot see the node's processes", async t => {
  const script = `exec 2>/dev/null; mkdir /m; mount -t tmpfs own /m || echo no mount; unshare -U true || echo no users
    ls /proc/1/root/ || echo no root; ps -o comm | grep -c runc; grep -cE ' (/proc/sys|/sys|/dev/null) [a-z]+ ro' /proc/mounts`
  const container = { ...sh(script), securityContext: { privileged: true } }
  t.equal(await logOf('wide', container, { hostPID: true, hostIPC: true, hostNetwork: true }), 'no mount\nno users\nno root\n0\n3\n')
  t.ok(await event('wide', /PrivilegesWithheld.*without SYS_ADMIN, SYS_PTRACE, NET_ADMIN, NET_RAW/))
})

void t.test("containers share /dev/shm and the PID namespace, and a container's processes end with its main process", async t => {
  const initContainers = [{ name: 'first', image, ...sh('sleep 1000 & echo left >/dev/shm/file') }]
  const script = 'cat /dev/shm/file; ps -o comm | grep -c sleep; [ $$$$ != 1 ] && echo shared'
  t.equal(await logOf('shared', sh(script), { initContainers, shareProcessNamespace: true }), 'left\n0\nshared\n')
})

void t.test('an exec probe that times out is killed', async t => {
  await create('slow', { command: ['sleep', '1000'], readinessProbe: { exec: sh('sleep 999; true'), periodSeconds: 1000 } })
  await event('slow', /command timed out/)
  t.ok(
    await until('the probe process has exited', async () => !(await cluster.kubectlOk('exec', 'slow', '--', 'ps')).includes('sleep 999'))
  )
})

void t.test('a container can have a terminal, and stdinOnce closes stdin after the first client', async t => {
  t.equal(await logOf('terminal', { ...sh('tty; echo $TERM'), tty: true }), '/dev/pts/0\r\nxterm\r\n')
  await create('reader', { ...sh('cat; echo ended'), stdin: true, stdinOnce: true })
  await stateOf('reader', 'running')
  const client = cluster.kubectlProcess('attach', '-i', 'reader')
  t.teardown(() => void client.kill('SIGKILL'))
  await stateOf('reader', 'terminated')
  t.equal(await cluster.kubectlOk('logs', 'reader'), 'ended\n')
})

void t.test('pods with hostUsers: false or a mount at /dev are rejected with an event', async t => {
  await create('users', sh('true'), { hostUsers: false })
  await create('devices', { volumeMounts: [{ name: 'own', mountPath: '/dev' }] }, { volumes: [{ name: 'own', emptyDir: {} }] })
  t.ok(await event('users', /hostUsers: false is not supported/))
  t.ok(await event('devices', /cannot mount at \/dev/))
})
