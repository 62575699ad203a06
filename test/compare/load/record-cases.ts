// Runs a batch of cases side by side on upstream, each in its own namespace. It throws if the run was not valid, with a
// message that reveals no result.

import { read, waitUntil } from '../faults/planes/plane.js'
import { type LoadCase, loadS, lossAfterS, lostNode, warmUpS } from './cases.js'
import { watchMachine } from './machine-load.js'
import { autoscalersOf, deploymentOf, service } from './manifests.js'
import type { Recording } from './recordings.js'
import { isReady, sampleS, stateOf, type WorkloadState } from './timeline.js'
import { metricsPath, type UpstreamCluster } from './upstream-cluster.js'

/** An autoscaler acts every 15 s from its creation, and those of a batch should not all start pods at once. */
const autoscalerPeriodS = 15
/** The checks before the load, and the start of the generators, get this much of the warm-up. */
const leadS = 3

const namespaceOf = ({ name }: LoadCase): string => `case-${name}`

/** Either all cases of a batch lose the node or none does, because the loss also delays the metrics of other nodes. */
export async function recordCases(cluster: UpstreamCluster, cases: readonly LoadCase[]): Promise<Recording[]> {
  const hosts = await Promise.all(cases.map(each => deploy(cluster, each)))
  const warmMs = Date.now() + warmUpS * 1000
  for (const each of cases) {
    for (const autoscaler of autoscalersOf(each)) await cluster.create(autoscaler, namespaceOf(each))
    await cluster.sleep(autoscalerPeriodS / cases.length)
  }
  await sleepUntil(cluster, warmMs - leadS * 1000)
  await Promise.all(cases.map((each, index) => checkWarm(cluster, each, hosts[index])))
  const finishWatch = watchMachine()
  const runs = cases.map((each, index) => {
    const startMs = warmMs + each.delayS * 1000
    const order = { ...each.load, host: hosts[index], port: 80, startMs, durationS: loadS }
    return Promise.all([cluster.sendLoad(order), sampleStates(cluster, each, startMs)])
  })
  const loss = cases[0].losesNode && sleepUntil(cluster, warmMs + lossAfterS * 1000).then(() => cluster.loseNode())
  const [results] = await Promise.all([Promise.all(runs), loss])
  const machine = finishWatch(results.map(([result]) => result))
  await checkNodes(cluster, cases[0].losesNode)
  return results.map(([{ counts }, states], index) => ({
    loadCase: cases[index],
    machine,
    timeline: counts.map((calls, at) => ({ ...calls, ...states[at] }))
  }))
}

const sleepUntil = (cluster: UpstreamCluster, atMs: number) => cluster.sleep(Math.max(0, atMs - Date.now()) / 1000)

async function list(cluster: UpstreamCluster, path: string): Promise<any[]> {
  const response = await read(cluster, path)
  if (response === undefined) throw new Error(`the API server did not answer GET ${path}`)
  return response.items
}

const listIn = (cluster: UpstreamCluster, loadCase: LoadCase, root: string, resource: string): Promise<any[]> =>
  list(cluster, `${root}/namespaces/${namespaceOf(loadCase)}/${resource}`)

/** Resolves to the Service's cluster IP when all pods are Ready. */
async function deploy(cluster: UpstreamCluster, loadCase: LoadCase): Promise<string> {
  const namespace = namespaceOf(loadCase)
  await cluster.createNamespace(namespace)
  await cluster.create(deploymentOf(loadCase), namespace)
  const { spec } = await cluster.create(service, namespace)
  const areReady = async () =>
    (await listIn(cluster, loadCase, '/api/v1', 'pods')).filter(isReady).length === loadCase.replicas
  await waitUntil(cluster, `the pods of ${namespace} are Ready`, areReady, 60)
  return spec.clusterIP
}

async function checkWarm(cluster: UpstreamCluster, loadCase: LoadCase, host: string): Promise<void> {
  const { replicas, losesNode } = loadCase
  const pods = await listIn(cluster, loadCase, '/api/v1', 'pods')
  const state = await readState(cluster, loadCase)
  const health = await cluster.caller.attempt(['curl', '--silent', '--max-time', '2', `http://${host}/healthz`])
  const conditions = {
    'its first pods are Ready': state.replicas === replicas && state.ready === replicas && state.restarts === 0,
    'its pods have metrics': (await listIn(cluster, loadCase, metricsPath, 'pods')).length === replicas,
    'its pods are spread': !losesNode || 2 * pods.filter(({ spec }) => spec.nodeName === lostNode).length === replicas,
    'its Service answers': health.status === 0
  }
  for (const [condition, holds] of Object.entries(conditions))
    if (!holds) throw new Error(`case ${loadCase.name} cannot start unless ${condition}`)
}

async function readState(cluster: UpstreamCluster, loadCase: LoadCase): Promise<WorkloadState> {
  const [deployment] = await listIn(cluster, loadCase, '/apis/apps/v1', 'deployments')
  const [autoscaler] = await listIn(cluster, loadCase, '/apis/autoscaling/v2', 'horizontalpodautoscalers')
  return stateOf(deployment, await listIn(cluster, loadCase, '/api/v1', 'pods'), autoscaler)
}

async function sampleStates(cluster: UpstreamCluster, loadCase: LoadCase, startMs: number): Promise<WorkloadState[]> {
  const states: WorkloadState[] = []
  for (let atS = sampleS; atS <= loadS; atS += sampleS) {
    await sleepUntil(cluster, startMs + atS * 1000)
    states.push(await readState(cluster, loadCase))
  }
  return states
}

/** The cases must not have hindered each other, and no node but the lost one may have failed. */
async function checkNodes(cluster: UpstreamCluster, losesNode: boolean): Promise<void> {
  for (const { reason, message, involvedObject } of await list(cluster, '/api/v1/events')) {
    if (reason === 'FailedScheduling' && /Insufficient|Too many pods/.test(message))
      throw new Error('the nodes had no room for all pods of the batch: lower --jobs')
    const isLost = losesNode && involvedObject.name === lostNode
    if (reason === 'NodeNotReady' && involvedObject.kind === 'Node' && !isLost)
      throw new Error(`${involvedObject.name} was not Ready: record when the machine is idle`)
  }
}
