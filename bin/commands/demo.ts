// `kabuki demo` starts a temporary cluster, deploys to it, breaks it step by step, and exits.

import { text as readText } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Fault } from '../../lib/faults/index.js'
import {
  advanceClockInSteps,
  type ClockParams,
  Cluster,
  handleControlRequest,
  versionInEnvironment
} from '../../lib/hosts/threads/index.js'
import { latestVersion } from '../../lib/kubernetes/feature-gates/index.js'
import { Client, type KubernetesObject } from '../../lib/testing/index.js'
import { httpGet } from '../http-get.js'
import { Interruption } from '../interrupt-signals.js'
import { write } from '../output.js'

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
        containers: [{ name: 'nginx', image: 'nginx:1.27', ports: [{ containerPort: 80 }] }]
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
const requestCount = 30

const printLine = (text: string): void => write(`${text}\n`)

export async function demo(): Promise<void> {
  const startedMs = performance.now()
  printLine('Starting a cluster with 3 store members, a control plane and 3 worker nodes.')
  printLine('Every component is an actor in its own thread.')
  const { signal } = new Interruption()
  const cluster = await Cluster.start({
    kubernetesVersion: versionInEnvironment() ?? latestVersion,
    signal
  })
  // After Ctrl-C, pending requests fail with the cluster. Exit without reporting them.
  void cluster.ended.then(() => signal.aborted && process.exit())
  try {
    await cluster.ready()
    printLine(
      `  Kubernetes ${cluster.config.kubernetesVersion} is ready at ${cluster.apiUrl} after ${Math.round(performance.now() - startedMs)} ms.`
    )
    await runTour(cluster, new Client(cluster.kubeconfig))
  } finally {
    await cluster.stop()
  }
  printLine(`
The store's leader, the API server and a machine were killed, and the cluster
recovered. It is now stopped and its data is deleted. Try next:
  kabuki up                  start a cluster that keeps running
  kabuki dashboard           watch it and inject faults in your browser
  kabuki chaos run           inject random faults and check the API
  kabuki playground          run a cluster in your browser, in slow motion`)
  process.exit(0)
}

async function runTour(cluster: Cluster, client: Client): Promise<void> {
  printLine('\nCreating a Deployment of 3 nginx pods:')
  await timeStep('rolled out', async () => {
    await client.create(deployment)
    await client.until(
      deployment,
      current => current?.status?.availableReplicas === 3 && current.status.updatedReplicas === 3
    )
  })
  printLine('\nExposing it through a NodePort:')
  const created: KubernetesObject = await client.create(service)
  const { nodePort } = created.spec.ports[0]
  await timeStep(`http://127.0.0.1:${nodePort} responds`, () => fetchNginxPage(nodePort))

  printLine('\nCutting the power of the store’s leader:')
  const leader = (await status(cluster)).leaders.store as string
  await injectFault(cluster, { action: 'kill', targets: [leader], power: true })
  await timeStep('writes succeed again under a new leader', () => waitForWrite(client))

  printLine('\nKilling the API server:')
  await injectFault(cluster, { action: 'kill', targets: ['control-0/apiserver'] })
  await timeStep('it responds again', () =>
    eventually('the API', async () => (await client.request('GET', '/readyz')) === 'ok')
  )

  const [pod] = await client.list('v1', 'Pod', { namespace: 'default' })
  const victim = pod?.spec.nodeName as string
  printLine(`\nKilling machine ${victim}: its node becomes NotReady and its pods move:`)
  await injectFault(cluster, { action: 'kill', targets: [victim], stayDown: true })
  printLine(
    `  ${await countFailedRequests(nodePort)} of ${requestCount} requests fail: until it is NotReady, its pod still gets traffic`
  )
  await advanceClock(cluster, 1, 'Kubernetes waits 50 s for the heartbeats of a node')
  await timeStep(`${victim} is NotReady`, () => waitForNode(client, victim, false))
  await advanceClock(cluster, 5, 'Its pods then wait 5 min for it to return')
  await timeStep('3 pods run on the other machines', () => waitForPodsToMove(client, victim))
  await timeStep('the web page still loads', () => fetchNginxPage(nodePort))
  await injectFault(cluster, { action: 'resume', targets: [victim] })
  await timeStep(`${victim} is Ready again`, () => waitForNode(client, victim, true))
  client.close()
}

async function timeStep(description: string, body: () => Promise<void>): Promise<void> {
  const startedMs = performance.now()
  await body()
  printLine(`  ${description} (after ${Math.round(performance.now() - startedMs)} ms)`)
}

async function injectFault(cluster: Cluster, params: Fault): Promise<void> {
  const { done } = (await handleControlRequest(cluster, { method: 'chaos', params })) as { done: string }
  printLine(`  ${done}`)
}

async function advanceClock(cluster: Cluster, minutes: number, reason: string): Promise<void> {
  printLine(`  ${reason}, so the cluster's clock advances by ${minutes} min`)
  const sendRequest = (params: ClockParams) => handleControlRequest(cluster, { method: 'clock', params })
  await advanceClockInSteps(sendRequest, minutes * 60_000)
}

const status = (cluster: Cluster): Promise<{ leaders: Record<string, string> }> =>
  handleControlRequest(cluster, { method: 'status', params: {} }) as Promise<{ leaders: Record<string, string> }>

/** Polls until the condition holds. An error counts as "not yet". */
async function eventually(description: string, check: () => Promise<boolean>, timeoutMs = 60_000): Promise<void> {
  const untilMs = performance.now() + timeoutMs
  while (!(await check().catch(() => false))) {
    if (performance.now() > untilMs) throw new Error(`timed out waiting for ${description} after ${timeoutMs / 1000} s`)
    await sleep(20)
  }
}

async function fetchNginxPage(port: number): Promise<void> {
  const untilMs = performance.now() + 10_000
  for (;;) {
    const response = await httpGet(`http://127.0.0.1:${port}/`).catch(() => undefined)
    if (response?.statusCode === 200) {
      const text = await readText(response)
      printLine(`  ${(/<h1>(.*?)<\/h1>/.exec(text)?.[1] ?? text.slice(0, 80)).trim()}`)
      return
    }
    if (performance.now() > untilMs) throw new Error(`nginx did not respond on port ${port}`)
  }
}

/** The requests run at the same time, so each has its own connection and endpoint. */
async function countFailedRequests(port: number): Promise<number> {
  const request = async (): Promise<string> =>
    readText(await httpGet(`http://127.0.0.1:${port}/`, AbortSignal.timeout(10_000)))
  const results = await Promise.allSettled(Array.from({ length: requestCount }, request))
  return results.filter(({ status }) => status === 'rejected').length
}

const waitForWrite = (client: Client): Promise<void> =>
  eventually('a write', async () => {
    const { apiVersion, kind } = deployment
    await client.patch({
      apiVersion,
      kind,
      metadata: { name: 'nginx', annotations: { 'kabuki.dev/demo': String(Date.now()) } }
    })
    return true
  })

const hasCondition = ({ status }: KubernetesObject, type: string): boolean =>
  status?.conditions?.some(
    (condition: { type: string; status: string }) => condition.type === type && condition.status === 'True'
  ) === true

const waitForPodsToMove = (client: Client, victim: string): Promise<void> =>
  eventually('the pods to move', async () => {
    const pods = await client.list('v1', 'Pod', { namespace: 'default' })
    const elsewhere = pods.filter(
      ({ spec, metadata }) => spec.nodeName !== victim && metadata.deletionTimestamp === undefined
    )
    return elsewhere.filter(pod => hasCondition(pod, 'Ready')).length >= 3
  })

const waitForNode = (client: Client, name: string, isReady: boolean): Promise<void> =>
  eventually('the node', async () => {
    const node = await client.read({ apiVersion: 'v1', kind: 'Node', metadata: { name } })
    return hasCondition(node, 'Ready') === isReady
  })
