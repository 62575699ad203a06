// Tests `cluster.run` with an operator's single-file release manifest, as well as `kubeconfigFor` and the client's
// watch, against a running cluster.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { readKubeconfig } from '../../lib/hosts/threads/index.js'
import { Client, type Program, startCluster } from '../../lib/testing/index.js'
import { canIsolate } from '../../lib/testing/run/linux-namespaces.js'
import { isAlive } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { reservePorts } from './host-ports.js'

const longTest = { skip: skipUnlessLong, timeout: 300_000 }
const version = 'served: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}'
const folder = testdir(t, {
  'install.yaml': `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: shops.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Shop, plural: shops}
  versions: [{name: v1, storage: true, ${version}}, {name: v2, storage: false, ${version}}]
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: 'https://127.0.0.1:1/convert'}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: shops}
webhooks:
- name: shop.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  clientConfig: {service: {name: hooks, namespace: shops, path: /mutate}}
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [shops], operations: [CREATE]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: election, namespace: shops}
rules: [{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create, list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: election, namespace: shops}
roleRef: {kind: Role, name: election}
subjects: [{kind: ServiceAccount, name: manager}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: manager, namespace: shops}
spec: {template: {spec: {serviceAccountName: manager}}}
`,
  'old.yaml':
    '{apiVersion: apiextensions.k8s.io/v1beta1, kind: CustomResourceDefinition, metadata: {name: olds.example.com}}'
})
const manifests = { crds: `${folder}/install.yaml`, rbac: `${folder}/install.yaml` }
const command = (port: string) => [
  process.execPath,
  fileURLToPath(new URL('fixture-operator-program.js', import.meta.url)),
  port
]

async function until(condition: () => unknown, describeFailure: () => string): Promise<void> {
  for (const untilMs = performance.now() + 60_000; !condition(); await sleep(20))
    if (performance.now() > untilMs) throw new Error(describeFailure())
}

async function waitForLog({ user }: Program, log: () => string, pattern: RegExp): Promise<string> {
  await until(
    () => pattern.test(log()),
    () => `${user} did not say ${pattern}: ${log()}`
  )
  return pattern.exec(log())?.[1] ?? ''
}
const waitForLeaseStatus = (program: Program) => waitForLog(program, () => program.log, /lease (\d+)/)

const cluster = await startCluster({ nodes: 0, threads: 'one' })
t.teardown(() => cluster.stop())
const { client } = cluster
const createShop = () =>
  client.create({ apiVersion: 'example.com/v1', kind: 'Shop', metadata: { generateName: 'shop-' }, spec: {} })
const configMap = (name: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, labels: { watched: 'yes' } }
})

async function runScript(script: string, options = {}): Promise<Program> {
  const program = await cluster.run([process.execPath, '-e', script], options)
  await until(
    () => program.exits.length > 0,
    () => `${script} does not end`
  )
  await program.stop()
  return program
}

t.test('an operator run from its release manifest gets its RBAC permissions, webhooks and Lease', async t => {
  const operator = await cluster.run(command('{port}'), manifests)
  const shop = await createShop()
  t.equal(shop.spec.admittedBy, operator.user, 'the first webhook call waits until the operator is listening')
  t.strictSame((await client.read({ ...shop, apiVersion: 'example.com/v2' })).spec, { convertedBy: operator.user })
  t.strictSame(
    [await waitForLeaseStatus(operator), operator.skipped, operator.fixedPorts()],
    ['201', ['Deployment manager'], []]
  )
  t.strictSame(await client.list('apps/v1', 'Deployment'), [])
  t.match(readKubeconfig(operator.kubeconfig).key, /^-----BEGIN RSA PRIVATE KEY/, 'older Java clients can read the key')
  for (const kubeconfig of [operator.kubeconfig, await cluster.kubeconfigFor('shops/manager')]) {
    const operatorClient = new Client(kubeconfig)
    t.equal((await operatorClient.list('coordination.k8s.io/v1', 'Lease', { namespace: 'shops' })).length, 1)
    await t.rejects(operatorClient.list('coordination.k8s.io/v1', 'Lease'), { status: 403 })
    operatorClient.close()
  }

  const child = await waitForLog(operator, () => operator.log, /child (\d+)/)
  await operator.kill()
  await until(
    () => !isAlive(child),
    () => 'the child process of the killed operator is still running'
  )
  await t.rejects(createShop(), /failed calling webhook/)
  operator.clear()
  await operator.start()
  t.strictSame(
    [await waitForLeaseStatus(operator), operator.exits],
    ['201', []],
    'the restarted operator acquires the Lease immediately'
  )

  await t.test('a second replica serves the webhooks while the first is paused', longTest, async t => {
    const second = await operator.replica()
    t.equal(await waitForLeaseStatus(second), '409')
    t.equal(await second.freeLeases(), 0)
    operator.pause()
    t.equal((await createShop()).spec.admittedBy, second.user)
    t.equal(await operator.freeLeases(), 1)
    operator.resume()
    await Promise.all([second.restart(), second.restart(), second.stop()].map(item => item.catch(() => undefined)))
    t.equal(second.pid, undefined)
    t.equal((await createShop()).spec.admittedBy, operator.user)
  })
  await operator.stop()
  t.notOk(existsSync(operator.dir))
  await t.rejects(operator.start(), /has been stopped/)
})

t.test('a program starts with a clean environment in which placeholders are substituted', async t => {
  process.env.CLOUD_KEY = 'real'
  const script = `const { CLOUD_KEY, HOME, KUBECONFIG, GIVEN } = process.env
    console.error([CLOUD_KEY, HOME, KUBECONFIG, GIVEN, {port}].join('|'))
    process.exitCode = 3`
  const program = await runScript(script, { env: { GIVEN: '{namespace}:{port}' } })
  const [first, second] = program.ports
  t.not(first, second)
  t.equal(program.log, `|${program.dir}|${program.kubeconfig}|default:${second}|${first}\n`)
  t.strictSame(program.exits, [{ code: 3, signal: null }])
  const dotted = await cluster.run([process.execPath, '-p', 'process.env["log.level"]'], {
    env: { 'log.level': 'debug' }
  })
  await until(
    () => dotted.exits.length > 0,
    () => 'the program does not end'
  )
  t.equal(dotted.log, 'debug\n', 'an environment variable is passed even if a shell would drop its name')
  await t.rejects(dotted.replica({ env: {} }), /replica has no option env/)
  await dotted.stop()
  t.equal((await runScript('console.log("y\\n".repeat(2_500_000))')).log.length, 1 << 20)
})

t.test('cluster.run and kubeconfigFor reject invalid arguments', async t => {
  for (const [argv, options, expectedError] of [
    ['./manager --flag', {}, /an array of strings/],
    [['./none'], {}, /program .\/none not found in .*: build it first/],
    [['sh -c true'], {}, /each argument as a separate string/],
    [[manifests.crds], {}, /put its interpreter before it/],
    [['node'], { roles: 'a' }, /no option roles/],
    [['node'], { isolate: 'true' }, /isolate must be a boolean/],
    [['node'], { env: ['A=b'] }, /env must be an object/],
    [['node'], { cwd: 'none' }, /folder .*none not found/],
    [
      ['node'],
      { crds: `${folder}/old.yaml` },
      /old.yaml:1: .*olds.example.com: apiextensions.k8s.io\/v1beta1 is not served/
    ]
  ] as const)
    await t.rejects(cluster.run(argv, options), expectedError)
  await t.rejects(cluster.kubeconfigFor('manager'), /namespace\/name/)
  await t.rejects(cluster.kubeconfigFor({ user: 'ann', group: 'staff' }), /not group$/)
})

t.test('the client accepts an undefined selector, and `client.until` returns a complete object', async t => {
  const account = await client.create({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'listed' } })
  const selectors = { labelSelector: undefined, fieldSelector: 'metadata.name=listed' }
  t.equal((await client.list('v1', 'ServiceAccount', selectors)).length, 1)
  const watch = client.watch('v1', 'ServiceAccount', { ...selectors, signal: AbortSignal.timeout(120_000) })
  t.equal((await watch.next()).value?.type, 'ADDED')
  await watch.return()
  t.strictSame(await client.until(account, Boolean), account)
  await t.rejects(
    client.until({ ...account, metadata: {} }, item => item === undefined),
    /metadata.name is missing/
  )
})

t.test('a watch reports each change exactly once, even if its stream is reset', async t => {
  await client.create(configMap('a'))
  const watch = client.watch('v1', 'ConfigMap', { labelSelector: 'watched' })
  const next = async () =>
    watch.next().then(({ value }) => value && `${value.type} ${value.object.kind} ${value.object.metadata.name}`)
  t.equal(await next(), 'ADDED ConfigMap a')
  const rule = await cluster.chaos.api({ user: 'kubernetes-admin', resource: 'configmaps', watch: 'reset', times: 2 })
  await client.create(configMap('b'))
  await client.delete(configMap('a'))
  t.strictSame([await next(), await next()], ['ADDED ConfigMap b', 'DELETED ConfigMap a'])
  const third = next()
  await client.create(configMap('c'))
  t.equal(await third, 'ADDED ConfigMap c')
  t.equal(await rule.hits(), 2)
  await cluster.chaos.api({ user: 'kubernetes-admin', resource: 'configmaps', watch: 'expire' })
  await t.rejects(next(), { status: 410 })
  await cluster.chaos.heal()
  const aborted = client.watch('v1', 'Secret', { namespace: 'default', signal: AbortSignal.timeout(50) })
  t.strictSame(await aborted.next(), { done: true, value: undefined })
})

t.test(
  'two isolated replicas can listen on the same fixed port, as they would in pods',
  { ...longTest, skip: longTest.skip || (!(await canIsolate()) && 'no namespaces here') },
  async t => {
    const port = reservePorts()
    const first = await cluster.run(command(String(port)), { ...manifests, isolate: true })
    t.equal(await waitForLeaseStatus(first), '201')
    const second = await first.replica()
    t.equal(await waitForLeaseStatus(second), '409')
    t.equal((await createShop()).spec.admittedBy, first.user)
    await first.stop()
    t.strictSame(
      await client
        .list('coordination.k8s.io/v1', 'Lease', { namespace: 'shops' })
        .then(all => all.filter(({ spec }) => spec.holderIdentity === first.user)),
      []
    )
    t.equal((await createShop()).spec.admittedBy, second.user)
    await second.restart()
    t.equal((await createShop()).spec.admittedBy, second.user)
    t.strictSame(await second.failedCalls(), [], 'a webhook call that waits for the port is not a failed call')
    const unisolated = await cluster.run(command(String(port)))
    const withoutWebhooks = await cluster.run(command(String(port)), { isolate: true })
    await Promise.all([unisolated, withoutWebhooks].map(waitForLeaseStatus))
    t.strictSame([unisolated.fixedPorts(), second.fixedPorts()], [[port], []])
    await Promise.all([unisolated, withoutWebhooks, second].map(program => program.stop()))
    const printFile = (path: string): string => `process.stdout.write(fs.readFileSync('${path}'))`
    t.equal(
      (await runScript(printFile('/var/run/secrets/kubernetes.io/serviceaccount/namespace'), { namespace: 'shops' }))
        .log,
      'shops'
    )
    t.match(
      (await runScript(printFile('/tmp/k8s-webhook-server/serving-certs/tls.crt'), manifests)).log,
      /^-----BEGIN CERTIFICATE/
    )
  }
)

t.test('a program is stopped and cleaned up when the test process is killed', longTest, async t => {
  const script = `
    const { startCluster } = await import('${new URL('../../lib/testing/index.js', import.meta.url)}')
    const program = await (await startCluster({ nodes: 0, threads: 'one' })).run(['sh', '-c', 'sleep 600 & echo $!; wait'])
    while (program.log === '') await new Promise(resolve => setTimeout(resolve, 20))
    program.pause()
    console.log(program.pid, program.log.trim(), program.dir)
    setInterval(() => undefined, 1000)`
  const test = spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  const [pid, child, dir] = String(await once(test.stdout, 'data'))
    .trim()
    .split(' ')
  const leftovers = () => [isAlive(pid), isAlive(child), existsSync(dir)]
  t.strictSame(leftovers(), [true, true, true])
  test.kill('SIGKILL')
  await until(
    () => !leftovers().includes(true),
    () => `left: ${leftovers()}`
  )
})

t.test('a client and its watch survive the 90 s idle timeout of the server', longTest, async t => {
  const watch = client.watch('v1', 'ConfigMap', { fieldSelector: 'metadata.name=late' })
  const nextEvent = watch.next()
  // The server closes idle connections after 90 s, or one second later if Node adds its grace period.
  const clients = Array.from({ length: 40 }, () => new Client(cluster.kubeconfig))
  const requestAfterIdle = async (idleClient: Client, at: number) => {
    await idleClient.request('GET', '/version')
    await sleep((at < 20 ? 89_990 : 90_970) + at)
    await idleClient.request('GET', '/version')
    idleClient.close()
  }
  await Promise.all(clients.map(requestAfterIdle))
  await client.create(configMap('late'))
  t.equal((await nextEvent).value?.type, 'ADDED')
  await watch.return()
})
