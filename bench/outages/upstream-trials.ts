// Runs the disruptions on upstream Kubernetes. The calls come from the network namespace of a client pod.

import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Lab, nodeImage } from '../../build/lab/index.js'
import {
  clientNode,
  type Disruption,
  manifestsOf,
  nodeNames,
  resetWorkload,
  type Side,
  settleMs,
  type Trial,
  targetNode,
  untilMidHeartbeat
} from './disruptions.js'
import { UpstreamCluster } from './upstream-cluster.js'

const caller = fileURLToPath(new URL('./caller.js', import.meta.url))
const portsPerTrial = 1_024
/** The glob matches a single namespace, because the client is the only pod on its node. */
const inClientPod = ['sh', '-c', 'exec nsenter --net="$(echo /run/netns/cni-*)" "$@"', 'sh']

export const upstream: Side = async use => {
  const lab = await Lab.start()
  try {
    const cluster = await UpstreamCluster.start(lab, nodeNames)
    await cluster.kubectl('run', 'client', '--image', nodeImage('pause'), '--overrides', JSON.stringify({ spec: { nodeName: clientNode } }))
    await cluster.kubectl('wait', 'pod/client', '--for=condition=Ready', '--timeout=2m')
    let trials = 0
    await use(disruption => runTrial(cluster, disruption, ++trials * portsPerTrial))
  } finally {
    await lab.stop()
  }
}

async function runTrial(
  cluster: UpstreamCluster,
  { windowMs, stopsHeartbeats, inUpstream }: Disruption,
  firstPort: number
): Promise<Trial> {
  const { plane, kubectl } = cluster
  await resetWorkload(kubectl)
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: manifestsOf(nodeImage('nginx')) })
  await plane.run('kubectl apply -f -; kubectl rollout status deployment/web', { input })
  await sleep(settleMs)
  const address = await kubectl('get', 'service/web', '-o=jsonpath={.spec.clusterIP}')
  const client = cluster.node(clientNode).start([...inClientPod, process.execPath, caller, address, String(windowMs), String(firstPort)])
  await client.printed(/^ready$/m)
  if (stopsHeartbeats) await plane.run(untilMidHeartbeat)
  client.child.stdin?.end()
  await inUpstream(cluster)
  const [trial] = await client.printed(/^\{.*\}$/m)
  cluster.node(targetNode).reconnect()
  await kubectl('uncordon', targetNode)
  return JSON.parse(trial)
}
