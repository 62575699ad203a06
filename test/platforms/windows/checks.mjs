// Checks what the manual does not show. Windows Node runs this in a project that has kabuki installed.
// Under Wine, a check is skipped if a probe, which does not use kabuki, finds a fault of Wine. On real Windows,
// e2e/package.slow.test.ts runs this file and allows no skip.

import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { get } from 'node:http'
import { connect } from 'node:net'
import * as path from 'node:path'
import { text } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { startCluster } from 'kabuki'

const run = (file, args, options) => spawnSync(file, args, { encoding: 'utf8', timeout: 300_000, ...options })
const succeeds = action =>
  Promise.resolve()
    .then(action)
    .then(
      () => true,
      () => false
    )

function kabuki(...args) {
  const { stdout, stderr } = run('node', ['node_modules/kabuki/dist/bundle/launcher.js', ...args])
  return stdout + stderr
}

async function eventually(check) {
  for (const untilMs = Date.now() + 120_000; Date.now() < untilMs; await sleep(100)) if (await succeeds(check)) break
  return check()
}

async function udpReplySource() {
  const [server, client] = [createSocket('udp4').unref(), createSocket('udp4')]
  await once(server.bind(0, '127.0.0.2'), 'listening')
  server.on('message', (bytes, { port, address }) => server.send(bytes, port, address))
  client.send('?', server.address().port, '127.0.0.2')
  const [, { address }] = await once(client, 'message')
  client.close()
  return address
}

fs.mkdirSync('target')
fs.writeFileSync('percent.cmd', '@echo %*')
const wineFaults = {
  junctions:
    !(await succeeds(() => fs.symlinkSync(path.resolve('target'), 'junction', 'junction'))) &&
    'Wine cannot create a junction',
  accessLists: run('icacls', ['.']).stdout === '' && "Wine's icacls does nothing",
  udp: (await udpReplySource()) !== '127.0.0.2' && 'Wine sends UDP replies from the wrong address',
  percent:
    run('percent.cmd %TEXT%', [], { shell: true, env: { TEXT: '%PATH%' } }).stdout.trim() !== '%PATH%' &&
    "Wine's cmd.exe expands variables twice"
}

const files = {
  'print.cjs':
    'console.log(JSON.stringify({ pid: process.pid, args: process.argv.slice(2), env: process.env })); setInterval(Date, 1e3)',
  'my tool.cmd': '@node print.cjs %*\r\n',
  'module.mjs':
    "import fs from 'node:fs'; export default () => console.log(fs.readFileSync('/etc/app/greeting', 'utf8'))",
  'pod.cjs': `const read = file => require('fs').readFileSync(file, 'utf8'), { KABUKI_ROOT, KUBECONFIG } = process.env
    const { clusters: [{ cluster }], users: [{ user }] } = JSON.parse(read(KUBECONFIG))
    const options = { ca: read(cluster['certificate-authority']), headers: { authorization: 'Bearer ' + read(user.tokenFile) } }
    require('https').get(cluster.server + '/api', options, ({ statusCode }) => console.log('api', statusCode))
    setInterval(() => console.log(read(KABUKI_ROOT + '/etc/app/greeting'), read(KABUKI_ROOT + '/etc/one')), 500)
    process.on('SIGTERM', () => console.log('draining'))`
}
for (const [name, content] of Object.entries(files)) fs.writeFileSync(name, content)

const images = [{ name: 'module:1', url: pathToFileURL('module.mjs').href }]
const cluster = await startCluster({ dataDir: 'my data', pagePort: 7400, images })
const { client } = cluster
after(() => cluster.stop())

const settings = data => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data })
await client.create(settings({ greeting: 'hello' }))
const createPod = (name, container, volume = { configMap: { name: 'settings' } }) =>
  client.create({
    ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name } },
    spec: { restartPolicy: 'Never', containers: [{ name, ...container }], volumes: [{ name: 'v', ...volume }] }
  })
const volumeMounts = [{ name: 'v', mountPath: '/etc/app' }]
const responds = (path, pattern) =>
  eventually(async () =>
    assert.match(JSON.stringify(await client.request('GET', `/api/v1/namespaces/default/${path}`)), pattern)
  )
const hasExited = pid => eventually(() => assert.throws(() => process.kill(pid, 0)))

async function printedBy(command, options) {
  const program = await cluster.run(command, options)
  const printed = await eventually(() => JSON.parse(program.log))
  await program.stop()
  await hasExited(printed.pid)
  assert(!fs.existsSync(program.dir))
  return printed
}

test('a batch file gets its arguments and variables, and stops with its descendants', async () => {
  const args = ['a b', '', 'x&echo injected', 'C:\\my folder\\', '--selector=a,b']
  const printed = await printedBy(['.\\my tool', ...args], { env: { Temp: 'C:\\mine' } })
  assert.deepEqual([printed.args, printed.env.Temp], [args, 'C:\\mine'])
})

test('a batch file does not expand variables in its arguments', { skip: wineFaults.percent }, async () => {
  assert.deepEqual((await printedBy(['.\\my tool', '%PATH%'])).args, ['%PATH%'])
})

test('a program that exits at once reports its code and output', async () => {
  const program = await cluster.run(['cmd', '/c', 'echo bye& exit 7'])
  await eventually(() => assert.deepEqual([program.exits, program.log.trim()], [[{ code: 7, signal: null }], 'bye']))
})

test('a module reads its mounts', async () => {
  await createPod('module', { image: 'module:1', volumeMounts })
  await responds('pods/module/log', /hello/)
})

test('a program in a pod gets its token, mounts, updates and SIGTERM', async () => {
  await cluster.images.add('pod:1', ['node', 'pod.cjs'])
  const pod = await createPod('pod', {
    image: 'pod:1',
    volumeMounts: [...volumeMounts, { name: 'v', mountPath: '/etc/one', subPath: 'greeting' }]
  })
  await responds('pods/pod/log', /api 200.*hello hello/)
  await client.patch(settings({ greeting: 'updated' }))
  await responds('pods/pod/log', /updated hello/)
  await assert.rejects(cluster.chaos.pause('pod/pod'), /WSL/)
  assert.match(kabuki('chaos', 'pause', 'worker-1', '--for', '1s', '--data-dir', 'my data'), /keep running/)
  await client.delete(pod)
  await responds('pods/pod/log', /draining/)
})

test('a pod cannot reach outside its folder or choose the shell', async () => {
  await cluster.images.add('tool:1', ['.\\my tool.cmd'])
  await createPod('outside', { image: 'tool:1', volumeMounts: [{ name: 'v', mountPath: '/..\\..\\x' }] })
  await responds('pods/outside', /Windows does not allow the file name/)
  await createPod('shell', { image: 'tool:1', env: [{ name: 'ComSpec', value: 'other.exe' }] })
  await responds('pods/shell', /may not set ComSpec/)
})

test('a program without a signal handler ends when its pod is deleted', async () => {
  for (const [name, command] of Object.entries({ batch: ['.\\my tool.cmd'], plain: ['node', 'print.cjs'] })) {
    await cluster.images.add(`${name}:1`, command)
    const pod = await createPod(name, { image: `${name}:1` })
    await responds(`pods/${name}/log`, /pid/)
    const log = await client.request('GET', `/api/v1/namespaces/default/pods/${name}/log`)
    await client.delete(pod, { gracePeriodSeconds: 3600 })
    await hasExited(JSON.parse(log).pid)
  }
  await responds('events', /Container batch will be killed without SIGTERM/)
})

test('a program in a pod writes to a volume', { skip: wineFaults.junctions }, async () => {
  await cluster.images.add('writer:1', ['node', '-e', "fs.writeFileSync(process.env.KABUKI_ROOT + '/etc/app/x', '')"])
  await createPod('writer', { image: 'writer:1', volumeMounts }, { emptyDir: {} })
  await responds('pods/writer', /Succeeded/)
})

test('a pod resolves the name of a Service', { skip: wineFaults.udp }, async () => {
  await createPod('lookup', { image: 'busybox', command: ['nslookup', 'kubernetes.default.svc.cluster.local'] })
  await responds('pods/lookup', /Succeeded/)
})

test('a stand-in container uses a volume, a port and exec', async () => {
  await createPod('web', { image: 'nginx', volumeMounts, readinessProbe: { httpGet: { port: 80 } } }, { emptyDir: {} })
  await responds('pods/web', /"ready":true/)
  const script = 'cd /etc/app; curl -so File localhost; touch file; cat File'
  assert.match(kabuki('kubectl', '--data-dir', 'my data', 'exec', 'web', '--', 'sh', '-c', script), /Welcome to nginx/)
})

test('a Node program follows the clock', async () => {
  const program = await cluster.run(['node', '-e', "console.log('set'); setTimeout(console.log, 600e3, 'due')"], {
    clock: true
  })
  await eventually(() => assert.match(program.log, /set/))
  assert.throws(() => program.pause(), /WSL/)
  await cluster.advance(601_000)
  await eventually(() => assert.match(program.log, /due/))
})

test('the dashboard and its trace are served', async () => {
  assert.match(kabuki('trace', 'save', 'run.trace', '--data-dir', 'my data'), /^saved/)
  assert.match(await text((await once(get(cluster.page), 'response'))[0]), /<script/)
})

test('the pipe ignores a client that knows only its name', async () => {
  const socket = connect(fs.readFileSync('my data/control.sock', 'utf8').split('\n')[0])
  socket.write(`${JSON.stringify({ method: 'status', params: {} })}\n`.repeat(3))
  assert.equal(await text(socket), '')
})

test('only the owner and the system can read the keys', { skip: wineFaults.accessLists }, () => {
  assert.equal(run('icacls', ['my data\\kubeconfig']).stdout.match(/:\(/g).length, 2)
})

test('an experiment runs commands in cmd.exe', () => {
  const steps = [{ run: 'kubectl get nodes > "my nodes.txt"' }, { run: 'exit 3', exitCode: 3 }]
  fs.writeFileSync('commands.yaml', JSON.stringify({ cluster: { nodes: 1 }, steps }))
  assert.match(kabuki('chaos', 'run', 'commands.yaml', '-o', 'json'), /^ {2}"result": "passed"/m)
  assert.match(fs.readFileSync('my nodes.txt', 'utf8'), /worker-1/)
})

test('features that need Linux point to WSL', () => {
  for (const command of ['envtest', 'up --runtime runc', 'up --kubelet-root-dir k'])
    assert.match(kabuki(...command.split(' ')), /WSL 2/)
})

test('a killed test leaves no process and no folder behind', async () => {
  const script = `const cluster = await (await import('kabuki')).startCluster(), program = await cluster.run(['./my tool'])
    setInterval(() => program.log && process.send([JSON.parse(program.log).pid, program.dir, cluster.dataDir]), 100)`
  const parent = spawn('node', ['--input-type=module', '-e', script], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const [[pid, ...folders]] = await once(parent, 'message')
  parent.kill('SIGKILL')
  await hasExited(pid)
  await eventually(() => assert.deepEqual(folders.filter(fs.existsSync), []))
})
