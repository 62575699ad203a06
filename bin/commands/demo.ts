// `kabuki demo` starts a temporary cluster, deploys to it, breaks it step by step, and exits.

import { setTimeout as sleep } from 'node:timers/promises'
import { answerControl, Cluster, versionInEnvironment } from '../../lib/cluster/index.js'
import type { Fault } from '../../lib/faults/index.js'
import { latestVersion } from '../../lib/kubernetes/gates/index.js'
import { Client, type KubernetesObject } from '../../lib/testing/index.js'
import { Interruption } from '../interruption.js'
import { asStarted, write } from '../output.js'

const labels = { app: 'nginx' }
const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'nginx', labels },
  spec: {
    replicas: 3,
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        containers: [{ name: 'nginx', image: 'nginx:1.27', ports: [{ containerPort: 80 }] }],
        tolerations: ['not-ready', 'unreachable'].map(taint => ({
          key: `node.kubernetes.io/${taint}`,
          operator: 'Exists',
          effect: 'NoExecute',
          tolerationSeconds: 2
        }))
      }
    }
  }
}
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'nginx' },
  spec: { type: 'NodePort', selector: labels, ports: [{ port: 80, targetPort: 80 }] }
}
const nodeGraceMs = 5_000
const requestCount = 30

const say = (text: string): void => write(`${text}\n`)

export async function demo(): Promise<void> {
  const startedMs = performance.now()
  say('Starting a cluster with 3 store members, a control plane and 3 worker nodes.')
  say('Every component is an actor in its own thread.')
  const { signal } = new Interruption()
  const cluster = await Cluster.start({ kubernetesVersion: versionInEnvironment() ?? latestVersion, nodeGraceMs, signal })
  // After Ctrl-C, pending requests fail with the cluster. Exit without reporting them.
  void cluster.ended.then(() => signal.aborted && process.exit())
  try {
    await cluster.ready()
    say(
      `  Kubernetes ${cluster.shape.kubernetesVersion} is ready at ${cluster.apiUrl} after ${Math.round(performance.now() - startedMs)} ms.`
    )
    await journey(cluster, new Client(cluster.kubeconfig))
  } finally {
    await cluster.stop()
  }
  say(
    asStarted(`
The store's leader, the API server and a machine were killed, and the cluster
recovered. It is now stopped and its data is deleted. Try next:
  kabuki up                  start a cluster that keeps running
  kabuki dashboard           watch it and inject faults in your browser
  kabuki chaos run --check   inject random faults and check the API
  kabuki playground          run a cluster in your browser, in slow motion`)
  )
  process.exit(0)
}

async function journey(cluster: Cluster, client: Client): Promise<void> {
  say('\nCreating a Deployment of 3 nginx pods:')
  await timed('rolled out', async () => {
    await client.create(deployment)
    await client.until(deployment, made => made?.status?.availableReplicas === 3 && made.status.updatedReplicas === 3)
  })
  say('\nExposing it through a NodePort:')
  const created: KubernetesObject = await client.create(service)
  const { nodePort } = created.spec.ports[0]
  await timed(`http://127.0.0.1:${nodePort} responds`, () => page(nodePort))

  say('\nCutting the power of the store’s leader:')
  const leader = (await status(cluster)).leaders.store as string
  await wreak(cluster, { action: 'kill', targets: [leader], power: true })
  await timed('writes succeed again under a new leader', () => annotated(client))

  say('\nKilling the API server:')
  await wreak(cluster, { action: 'kill', targets: ['control-0/apiserver'] })
  await timed('it responds again', () => eventually('the API', async () => (await client.request('GET', '/readyz')) === 'ok'))

  const [pod] = await client.list('v1', 'Pod', { namespace: 'default' })
  const victim = pod?.spec.nodeName as string
  say(`\nKilling machine ${victim}: its node becomes NotReady and its pods move:`)
  await wreak(cluster, { action: 'kill', targets: [victim], stayDown: true })
  say(`  ${await failedRequests(nodePort)} of ${requestCount} requests fail: until it is NotReady, its pod still gets traffic`)
  await timed('3 pods run on the other machines', () => moved(client, victim))
  await timed('the web page still loads', () => page(nodePort))
  await wreak(cluster, { action: 'resume', targets: [victim] })
  await timed(`${victim} is Ready again`, () => ready(client, victim))
  client.close()
}

async function timed(what: string, body: () => Promise<void>): Promise<void> {
  const startedMs = performance.now()
  await body()
  say(`  ${what} (after ${Math.round(performance.now() - startedMs)} ms)`)
}

async function wreak(cluster: Cluster, params: Fault): Promise<void> {
  const { done } = (await answerControl(cluster, { method: 'chaos', params })) as { done: string }
  say(`  ${done}`)
}

const status = (cluster: Cluster): Promise<{ leaders: Record<string, string> }> =>
  answerControl(cluster, { method: 'status', params: {} }) as Promise<{ leaders: Record<string, string> }>

/** Polls until the condition holds. An error counts as "not yet". */
async function eventually(what: string, isSo: () => Promise<boolean>, timeoutMs = 60_000): Promise<void> {
  const untilMs = performance.now() + timeoutMs
  while (!(await isSo().catch(() => false))) {
    if (performance.now() > untilMs) throw new Error(`timed out waiting for ${what} after ${timeoutMs / 1000} s`)
    await sleep(20)
  }
}

async function page(port: number): Promise<void> {
  const untilMs = performance.now() + 10_000
  for (;;) {
    const answer = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined)
    if (answer?.status === 200) {
      const text = await answer.text()
      say(`  ${(/<h1>(.*?)<\/h1>/.exec(text)?.[1] ?? text.slice(0, 80)).trim()}`)
      return
    }
    if (performance.now() > untilMs) throw new Error(`nginx did not respond on port ${port}`)
  }
}

/** The requests run at the same time, so each has its own connection and endpoint. */
async function failedRequests(port: number): Promise<number> {
  const request = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(10_000) })).text()
  const results = await Promise.allSettled(Array.from({ length: requestCount }, request))
  return results.filter(({ status }) => status === 'rejected').length
}

const annotated = (client: Client): Promise<void> =>
  eventually('a write', async () => {
    const { apiVersion, kind } = deployment
    await client.patch({ apiVersion, kind, metadata: { name: 'nginx', annotations: { 'kabuki.dev/demo': String(Date.now()) } } })
    return true
  })

const isTrue = ({ status }: KubernetesObject, type: string): boolean =>
  status?.conditions?.some((condition: { type: string; status: string }) => condition.type === type && condition.status === 'True') === true

const moved = (client: Client, victim: string): Promise<void> =>
  eventually('the pods to move', async () => {
    const pods = await client.list('v1', 'Pod', { namespace: 'default' })
    const elsewhere = pods.filter(({ spec, metadata }) => spec.nodeName !== victim && metadata.deletionTimestamp === undefined)
    return elsewhere.filter(pod => isTrue(pod, 'Ready')).length >= 3
  })

const ready = (client: Client, node: string): Promise<void> =>
  eventually('the node', async () => isTrue(await client.read({ apiVersion: 'v1', kind: 'Node', metadata: { name: node } }), 'Ready'))
