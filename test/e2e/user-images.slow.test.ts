// Tests images that users register, which run host programs or JS modules as pods. The tests use the kabuki command and
// kubectl. Only `npm run test:long` covers the full container behaviour.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { startCluster } from '../../lib/index.js'
import { processStateOf } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { command, hostPortOf, run, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'

const onlyLong = { skip: skipUnlessLong }
const examples = fileURLToPath(new URL('../../../examples/own-images', import.meta.url))
const app = fileURLToPath(new URL('fixture-app.js', import.meta.url))
const hasPython = spawnSync('python3', ['--version']).status === 0
const modules = [`--image=hello=${examples}/hello.mjs`, `--image=plain=${examples}/plain.mjs`]
const clusterArgs = ['--nodes=3', '--stores=1', ...modules]

let cluster = await TestCluster.up({ args: clusterArgs })
t.teardown(async () => {
  await cluster.end()
  cluster.remove()
})

const addImage = (name: string, argv: readonly string[], ...options: string[]) =>
  runNode([command, 'image', 'add', name, '--data-dir', cluster.dataDir, '--cwd', examples, ...options, '--', ...argv])
const get = async (pod: string, path = '/'): Promise<string> =>
  cluster.kubectlOk('get', '--raw', `/api/v1/namespaces/default/pods/${pod}:8080/proxy${path}`)
/** After a restart, another pod may have the address that this pod's status still shows. */
const getAppInfo = (pod: string): Promise<{ pids: number[]; args: string[]; env: Record<string, string> }> =>
  until(`${pod} responds`, async () => {
    const info = JSON.parse(await get(pod))
    return info.env.HOSTNAME === pod && info
  })
const statusOf = async (pod: string) => (await cluster.get('pod', pod)).status.containerStatuses[0]
const untilWaitingMessage = (pod: string, pattern: RegExp) =>
  until(`${pod}: ${pattern}`, async () => pattern.test((await statusOf(pod)).state.waiting.message))

/** Returns the ps(1) state letter of each process, omitting processes that have exited. */
const processStatesOf = (pids: readonly number[]): string => pids.map(processStateOf).join('')

async function runPod(name: string, container: object, spec: object = {}): Promise<void> {
  const containerSpec = { name, image: 'app:1', ports: [{ containerPort: 8080 }], ...container }
  const overrides = JSON.stringify({
    spec: { nodeName: 'worker-1', terminationGracePeriodSeconds: 5, containers: [containerSpec], ...spec }
  })
  await cluster.kubectlOk('run', name, `--image=${containerSpec.image}`, `--overrides=${overrides}`)
}

t.test(
  'Node and Python servers run as Deployments, respond to probes, and restart after their node is killed',
  onlyLong,
  async t => {
    if (!hasPython) t.pass('a Python server runs as a Deployment', { skip: 'there is no python3' })
    const servers = {
      'node-app': [process.execPath, 'server.mjs'],
      ...(hasPython && { 'python-app': ['python3', 'server.py'] })
    }
    const names = Object.keys(servers)
    await cluster.kubectlOk('apply', ...names.map(name => `--filename=${examples}/${name}.yaml`))
    await until('pods wait for their image', async () =>
      /ImagePullBackOff/.test(await cluster.kubectlOk('get', 'pods'))
    )
    for (const [name, argv] of Object.entries(servers))
      t.match(await addImage(`${name}:1`, argv), { code: 0, stdout: /runs `.*server/ })
    await cluster.kubectlOk('rollout', 'status', 'deployment')
    t.match(await cluster.kubectlOk('logs', 'deployment/node-app'), /^listening on 2\d{4}\n/)

    const probes = names.map(name => `--probe=service/${name}`)
    const report = JSON.parse(
      await cluster.kabukiOk('chaos', 'run', ...probes, '--faults=kill-machine', '--for=2s', '--seed=1', '-o', 'json')
    )
    t.equal(report.probes.length, names.length)
    for (const { share, outages } of report.probes) {
      t.ok(share > 0 && share <= 1, `the share of successful calls (${share}) is above 0 and at most 1`)
      // An outage may have no associated fault. On a busy machine a call can be late before any fault starts, or while
      // the control plane is down.
      for (const { fault } of outages) if (fault !== null) t.match(fault, /^kill \S+ --for /)
    }
    const { items } = await cluster.get('pods')
    t.ok(
      items.some((pod: any) => pod.status.containerStatuses[0].restartCount > 0),
      'replicas restart after their node is killed'
    )
    await cluster.kubectlOk('scale', 'deployments', '--all', '--replicas=1')
  }
)

t.test('JS modules run as pods, and two copies of an ordinary server can use the same port on one node', async t => {
  await runPod('hello', { image: 'hello', env: [{ name: 'GREETING', value: 'hi' }] })
  for (const name of ['plain-1', 'plain-2']) await runPod(name, { image: 'plain' })
  t.equal(await until('the hello pod responds', () => get('hello')), 'hi from hello\n')
  for (const name of ['plain-1', 'plain-2'])
    t.equal(await until(`${name} responds`, () => get(name)), `a module on ${name}\n`)
  await cluster.kabukiOk('chaos', 'kill', 'pod/plain-1')
  await until(
    'the container has restarted and listens on its port again',
    async () => (await statusOf('plain-1')).restartCount > 0 && get('plain-1')
  )
  t.equal(await cluster.kubectlOk('logs', 'plain-1'), 'serving\n')
})

t.test(
  'a host program gets the arguments, environment, volumes, credentials, network and lifecycle of a container',
  onlyLong,
  async t => {
    await addImage('app:1', [process.execPath, app], '--env=MODE=test')
    await cluster.kubectlOk('create', 'configmap', 'settings', '--from-literal=colour=red')
    const volumes = [
      { name: 'settings', configMap: { name: 'settings' } },
      { name: 'work', emptyDir: {} }
    ]
    const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }))
    const initContainers = [
      { name: 'init', image: 'busybox', command: ['sh', '-c', 'echo made > /work/first'], volumeMounts }
    ]
    const env = [
      { name: 'NAMED', value: 'http://node-app' },
      { name: 'LINKED', value: 'http://$(NODE_APP_SERVICE_HOST):$(NODE_APP_SERVICE_PORT)' }
    ]
    const readinessProbe = { exec: { command: ['cat', '/work/ready'] }, periodSeconds: 1 }
    await runPod('app', { args: ['-v'], env, volumeMounts, readinessProbe }, { volumes, initContainers })
    const first = await getAppInfo('app')
    t.hasStrict(first, { args: ['-v'], env: { MODE: 'test', HOSTNAME: 'app' } })
    t.equal(await get('app', '/read?/work/first'), 'made\n')
    await get('app', '/write?/work/ready')
    await cluster.kubectlOk('wait', 'pod/app', '--for=condition=Ready')
    t.match(await cluster.kubectl('exec', 'app', '--', 'ln', '-s', examples, '/work/out'), {
      code: 1,
      stderr: /not permitted/
    })

    await cluster.kubectlOk('patch', 'configmap', 'settings', '-p', '{"data":{"colour":"blue"}}')
    await until(
      'the mounted ConfigMap file is updated',
      async () => (await get('app', '/read?/settings/colour')) === 'blue'
    )
    const whoami = await run(kubectlPath(), [`--kubeconfig=${first.env.KUBECONFIG}`, 'auth', 'whoami'], {
      HOME: testdir(t)
    })
    t.match(whoami.stdout, /system:serviceaccount:default:default/)
    for (const name of ['NAMED', 'LINKED'])
      await until(`the program reaches the URL in ${name}`, async () =>
        /^Node on node-app-/.test(await get('app', `/call?${name}`))
      )

    const policy = `${t.testdirName}/policy.json`
    const spec = { podSelector: { matchLabels: { run: 'app' } }, policyTypes: ['Ingress', 'Egress'] }
    writeFileSync(
      policy,
      JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'alone' }, spec })
    )
    const { podIP } = (await cluster.get('pod', 'app')).status
    const isReached = async () =>
      (await cluster.kubectl('exec', 'hello', '--', 'wget', '-qO-', '-T', '2', `${podIP}:8080`)).code === 0
    t.ok(await isReached())
    await cluster.kubectlOk('apply', '-f', policy)
    await until('the policy blocks ingress', async () => !(await isReached()))
    t.match(await get('app', '/call?LINKED'), /^failed/, 'the policy also blocks egress')
    await cluster.kubectlOk('delete', '-f', policy)

    await get('app', '/exit?7')
    await until('the container restarts', async () => (await statusOf('app')).lastState.terminated?.exitCode === 7)
    t.equal(processStatesOf(first.pids), '', 'the program and its child processes have all exited')
    t.notOk(existsSync(first.env.KABUKI_ROOT as string))
    await getAppInfo('app')
    await cluster.kubectlOk('set', 'image', 'pod/app', 'app=app:2')
    await untilWaitingMessage('app', /app:2: not found/)
    t.hasStrict((await statusOf('app')).lastState.terminated, { exitCode: 3, message: 'asked to stop' })
  }
)

t.test(
  'a pod can override the command or NODE_OPTIONS of a host program only if the image was added with --trust-pods',
  onlyLong,
  async t => {
    await runPod('other', { command: ['sh', '-c', 'exec "$0" "$1"', process.execPath, app] })
    await runPod('options', { env: [{ name: 'NODE_OPTIONS', value: '--no-warnings' }] })
    await runPod(
      'node-files',
      { volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }] },
      { volumes: [{ name: 'tmp', hostPath: { path: '/tmp' } }] }
    )
    await untilWaitingMessage('other', /cannot run another command/)
    await untilWaitingMessage('options', /may not set its NODE_OPTIONS/)
    await untilWaitingMessage('node-files', /hostPath volumes, devices/)
    await runPod('plain', {})
    await getAppInfo('plain')
    t.not(
      (await cluster.kubectl('exec', 'plain', '--', 'cat', `${examples}/server.py`)).code,
      0,
      'exec cannot read files of the host'
    )

    t.match((await addImage('app:1', [process.execPath, app], '--trust-pods')).stdout, /keep the old command/)
    await Promise.all([getAppInfo('other'), getAppInfo('options')])
    t.match(await cluster.kubectl('exec', 'other', '--', 'sh', '-c', 'cat server.py; exit 4'), {
      code: 4,
      stdout: /ThreadingHTTPServer/
    })
  }
)

t.test(
  'the processes of a host program are paused and killed with their machine, and exit with the cluster',
  onlyLong,
  async t => {
    const { pids } = await getAppInfo('plain')
    await cluster.kabukiOk('chaos', 'pause', 'worker-1')
    await until('the processes are stopped', async () => processStatesOf(pids) === 'TT')
    await cluster.kabukiOk('chaos', 'resume', 'worker-1')
    t.strictSame((await getAppInfo('plain')).pids, pids)
    await cluster.kabukiOk('chaos', 'kill', 'worker-1')
    await until('the processes have exited', async () => processStatesOf(pids) === '')

    const restartedPids = (await getAppInfo('plain')).pids
    await cluster.kabukiOk('chaos', 'pause', 'worker-1')
    await cluster.end('SIGKILL')
    await until('the restarted processes have exited', async () => processStatesOf(restartedPids) === '')
    cluster = await TestCluster.up({ args: clusterArgs, dataDir: cluster.dataDir })
    const finalPids = (await getAppInfo('plain')).pids
    t.match(await cluster.kabukiOk('image', 'list'), /app:1 .*fixture-app/)
    await cluster.kabukiOk('image', 'remove', 'app:1')
    await cluster.kabukiOk('chaos', 'kill', 'pod/plain')
    await untilWaitingMessage('plain', /no stand-in for image/)
    t.equal(processStatesOf(finalPids), '')
  }
)

t.test('startCluster accepts host programs through the images option and through images.add', onlyLong, async t => {
  const otherCluster = await startCluster({
    images: [{ name: 'first', command: ['sh', '-c', 'exit $CODE'], env: { CODE: '5' } }]
  })
  t.teardown(() => otherCluster.stop())
  await otherCluster.images.add('second:1', ['sh', '-c', 'kill -9 $$'])
  for (const [name, image, exitCode] of [
    ['first', 'first', 5],
    ['second', 'second:1', 137]
  ] as const) {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { restartPolicy: 'Never', containers: [{ name, image }] }
    }
    await otherCluster.client.create(pod)
    await otherCluster.client.until(
      pod,
      (current: any) => current?.status.containerStatuses?.[0].state.terminated?.exitCode === exitCode
    )
  }
  await t.rejects(otherCluster.images.add('third', ['node server.js']), /pass each argument separately/)
  await otherCluster.images.remove('first')
  t.match(await otherCluster.images.list(), [{ name: 'docker.io/library/second:1' }])
})

t.test(
  'a host program also runs in a cluster with real containers',
  { skip: onlyLong.skip || (containerSkipReason() ?? false) },
  async t => {
    const otherCluster = await startCluster({
      runtime: 'runc',
      images: [{ name: 'node-app:1', command: [process.execPath, 'server.mjs'], cwd: examples }]
    })
    t.teardown(() => otherCluster.stop())
    const manifests = readFileSync(`${examples}/node-app.yaml`, 'utf8').replace(
      'spec: { selector:',
      'spec: { type: NodePort, selector:'
    )
    const [, service] = (await otherCluster.client.apply(manifests)) as any[]
    const visit = async (): Promise<string> =>
      (await fetch(`http://127.0.0.1:${await hostPortOf(otherCluster, service.spec.ports[0].nodePort)}`)).text()
    t.match(await until('the program responds', visit), /^Node on node-app-/)
  }
)
