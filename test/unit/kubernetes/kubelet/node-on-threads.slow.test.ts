// Tests a node on real worker threads, with containers that listen on sockets, a shell, a user's module and a kubelet
// that gets killed.

import { writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import t, { type Test } from 'tap'
import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import type { ApiRef } from '../../../../lib/kubernetes/client/index.js'
import type { Container, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { ask, type Context, type Flow, open, type Ref } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { skipUnlessLoopbackRange } from '../../../support/prerequisites.js'
import { reserveAddresses, reservePorts } from '../../../support/reservations.js'
import { testdir } from '../../../support/testdir.js'
import type { TestDriverProtocol } from './actor-catalog.js'

const claimed = await reserveAddresses()
afterFile(() => claimed.release())
const podPrefix = `127.${claimed.podOctet}.7`
const api = 'control-0/apiserver' as ApiRef
/** On a busy machine, a start can time out after 30 s and be repeated. */
const limitMs = 240_000
const kubelet = 'worker-1/kubelet' as Ref<import('../../../../actors/kubelet.js').KubeletProtocol>
const moduleText = `export default async ({ args, env, pod, http, log, signal }) => {
  log('hello from', pod.name, args.join('+'), env.COLOUR)
  await http(8080, async request => {
    const url = new URL(request.url)
    if (url.pathname !== '/through') return new Response('you asked for ' + url.pathname)
    return fetch('http://' + url.searchParams.get('to')).catch(error => new Response(error.cause?.code))
  })
  await new Promise(resolve => signal.addEventListener('abort', resolve))
  log('ended by', signal.reason)
  return 5
}`

class TestNode {
  readonly runtime: ClusterRuntime

  constructor(runtime: ClusterRuntime) {
    this.runtime = runtime
  }

  static async start(directory: string): Promise<TestNode> {
    const file = join(directory, 'own.mjs')
    writeFileSync(file, moduleText)
    const modules = [{ name: 'example.com/own', url: pathToFileURL(file).href }]
    const runtime = await ClusterRuntime.start({ catalogUrl: new URL('./actor-catalog.js', import.meta.url).href })
    const inOwnThread = (address: string, actor: string, args: object, more = {}): object => ({
      address,
      actor,
      args,
      thread: address,
      ...more
    })
    const children = [
      inOwnThread(api, 'apiserver', {}),
      inOwnThread(kubelet, 'kubelet', {
        node: 'worker-1',
        podPrefix,
        apiservers: [api],
        supervisor: 'root/all',
        images: modules
      }),
      inOwnThread('worker-1/shim', 'shim', { modules, cpu: { cores: 8, isFree: true } }, { onDemand: true }),
      inOwnThread('worker-1/containers', 'containers', {}, { onDemand: true })
    ]
    await runtime.startActor('root/hand', 'hand', {})
    await runtime.startActor('root/all', 'supervisor', { children })
    return new TestNode(runtime)
  }

  run<R>(flow: (ctx: Context<TestDriverProtocol>) => Flow<R>): Promise<R> {
    return new Promise(resolve => {
      const body = (ctx: Context<TestDriverProtocol>): void => {
        ctx.run(
          (function* (): Flow<void> {
            resolve(yield* flow(ctx))
          })()
        )
      }
      const to = 'root/hand'
      this.runtime.deliver({ kind: 'tell', from: to, to, incarnation: 0, id: 0, type: 'perform', body, count: 0 })
    })
  }

  async call(method: 'GET' | 'POST' | 'DELETE', path: string, body?: object): Promise<unknown> {
    const bytes = body === undefined ? {} : { body: new TextEncoder().encode(JSON.stringify(body)) }
    const outcome = await this.run(() => ask(api, limitMs, 'request', { method, path, ...bytes }))
    if (!outcome.ok) throw new Error(JSON.stringify(outcome.error))
    return outcome.value.status < 400 ? JSON.parse(new TextDecoder().decode(outcome.value.body)) : undefined
  }

  async create(name: string, container: Partial<Container>, spec: Partial<Pod['spec']> = {}): Promise<void> {
    const containers = [{ name: 'app', ...container }]
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default' },
      spec: { nodeName: 'worker-1', containers, ...spec }
    }
    await this.call('POST', '/api/v1/namespaces/default/pods', pod)
  }

  pod(name: string): Promise<Pod | undefined> {
    return this.call('GET', `/api/v1/namespaces/default/pods/${name}`) as Promise<Pod | undefined>
  }

  async until(t: Test, name: string, condition: (pod: Pod | undefined) => boolean): Promise<Pod | undefined> {
    for (const untilMs = performance.now() + limitMs; performance.now() < untilMs; await pause(10)) {
      const pod = await this.pod(name)
      if (condition(pod)) return pod
    }
    t.fail(`pod ${name} did not reach the expected state in time`, { pod: await this.pod(name) })
    throw new Error('never')
  }

  /** Polls the log, because a line appears shortly after the event that it describes. */
  async awaitLog(pod: string, line: RegExp): Promise<string> {
    for (const untilMs = performance.now() + limitMs; performance.now() < untilMs; await pause(10)) {
      const log = await this.log(pod)
      if (line.test(log)) return log
    }
    return this.log(pod)
  }

  log(pod: string): Promise<string> {
    const query = { namespace: 'default', pod, container: 'app' }
    return this.run(function* (): Flow<string> {
      const opened = yield* open(kubelet, limitMs, 'logs', query)
      if (!opened.ok) return opened.error.detail
      for (let text = ''; ;) {
        const batch = yield* opened.value.next()
        if (batch.kind !== 'items') return text
        for (const item of batch.items) text += new TextDecoder().decode(item)
      }
    })
  }
}

const isReady = (pod: Pod | undefined): boolean =>
  pod?.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True'

const fetchText = (host: string, port: number, path: string): Promise<string> =>
  new Promise((resolve, reject) => {
    const sent = request({ host, port, path, agent: false }, response => {
      let text = `${response.statusCode} `
      response.setEncoding('utf8')
      response.on('data', (chunk: string) => {
        text += chunk
      })
      response.on('end', () => resolve(text))
    })
    sent.on('error', reject)
    sent.end()
  })

const skip = skipUnlessLoopbackRange

t.test('a node runs pods on real worker threads', { skip }, async t => {
  const node = await TestNode.start(testdir(t))
  t.teardown(() => node.runtime.stop())

  const hostPort = await reservePorts()
  const exposed = [{ containerPort: 80, hostPort }]
  await node.create('web', {
    image: 'nginx:1.27',
    ports: exposed,
    readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1 }
  })
  await node.create('own', { image: 'example.com/own:2', args: ['a', 'b'], env: [{ name: 'COLOUR', value: 'red' }] })
  await node.create(
    'shell',
    { image: 'busybox', command: ['sh', '-c', 'echo one; echo two; exit 3'] },
    { restartPolicy: 'Never' }
  )
  const web = await node.until(t, 'web', isReady)
  const ip = web?.status?.podIP ?? ''

  t.test("nginx responds on its pod's address, on port 80 or on the remapped port", async t => {
    const page = await fetchText(ip, 80, '/').catch(() => fetchText(ip, 50_080, '/'))
    t.match(page, /^200 .*Welcome to nginx!/s)
    t.match(page, new RegExp(`docker.io/library/nginx:1.27.*default/web.*worker-1.*${ip}`, 's'))
    t.match(await node.awaitLog('web', /"GET \/ HTTP/), /"GET \/ HTTP\/1.1" 200/)
  })

  t.test("a hostPort is reachable on 127.0.0.1 and on the node's address", async t => {
    for (const host of ['127.0.0.1', `${podPrefix}.1`])
      t.match(await fetchText(host, hostPort, '/'), /^200 .*Welcome to nginx!/s, host)
  })

  t.test('a shell container reports its output and exit code', async t => {
    const pod = await node.until(t, 'shell', pod => pod?.status?.phase === 'Failed')
    t.match(pod?.status?.containerStatuses?.[0]?.state, { terminated: { exitCode: 3 } })
    t.equal(await node.log('shell'), 'one\ntwo\n')
  })

  t.test(
    "a container that runs a user's JavaScript module serves HTTP, writes logs and connects to other pods",
    async t => {
      const pod = await node.until(t, 'own', isReady)
      t.equal(await node.awaitLog('own', /hello/), 'hello from own a+b red\n')
      const moduleIp = pod?.status?.podIP ?? ''
      t.equal(
        await fetchText(moduleIp, 58_080, '/x'),
        '200 you asked for /x',
        'programs on the host reach the module on its remapped port'
      )
      t.equal(
        await fetchText(moduleIp, 58_080, `/through?to=${moduleIp}:8080/y`),
        '200 you asked for /y',
        "the module's own connections are translated to the remapped port"
      )
      t.match(await fetchText(moduleIp, 58_080, `/through?to=${ip}`), /^200 .*Welcome to nginx!/s)
      t.equal(await fetchText(moduleIp, 58_080, `/through?to=${ip}:8080`), '200 ECONNREFUSED')
      t.match(
        await node.awaitLog('web', new RegExp(`^${moduleIp} `, 'm')),
        `${moduleIp} - - [`,
        "the module's connections come from its pod's address"
      )
      const countPortEvents = async (): Promise<number> => {
        const { items } = (await node.call('GET', '/api/v1/namespaces/default/events')) as {
          items: { message: string }[]
        }
        const text = `Port 8080 of container app is left to programs of this host and is served on ${moduleIp}:58080`
        return items.filter(({ message }) => message.startsWith(text)).length
      }
      for (const untilMs = performance.now() + limitMs; (await countPortEvents()) === 0 && performance.now() < untilMs;)
        await pause(10)
      t.equal(await countPortEvents(), 1, 'an event reports the remapped port')
    }
  )

  t.test('exec runs a shell command in an nginx container', async t => {
    const command = {
      namespace: 'default',
      pod: 'web',
      container: 'app',
      argv: ['sh', '-c', 'echo $HOSTNAME'],
      timeoutMs: limitMs
    }
    const outcome = await node.run(() => ask(kubelet, 2 * limitMs, 'exec', command))
    t.ok(outcome.ok && new TextDecoder().decode(outcome.value.stdout) === 'web\n', JSON.stringify(outcome))
  })

  t.test('a killed kubelet restarts and adopts its pods', async t => {
    const before = (await node.pod('web'))?.status?.containerStatuses
    await node.runtime.killThread(kubelet, 'killed')
    await node.create('late', { image: 'registry.k8s.io/pause:3.10' })
    await node.until(t, 'late', isReady)
    // As in upstream, a pod with a readiness probe is unready until the new kubelet has probed it.
    const after = await node.until(t, 'web', isReady)
    t.strictSame(after?.status?.containerStatuses, before)
    for (const name of ['web', 'own']) await node.call('DELETE', `/api/v1/namespaces/default/pods/${name}`, {})
    for (const name of ['web', 'own']) await node.until(t, name, pod => pod === undefined)
    await t.rejects(fetchText(ip, 80, '/').catch(() => fetchText(ip, 50_080, '/')))
  })
})
