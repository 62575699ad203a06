// Runs the disruptions on upstream Kubernetes. The calls come from the network namespace of a client pod.

import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Lab, nodeImage } from '../../build/emulated-machines/index.js'
import {
  clientNode,
  type Disruption,
  manifestsOf,
  nodeNames,
  resetWorkload,
  settleMs,
  type Trial,
  type TrialCluster,
  targetNode,
  untilMidHeartbeat
} from './disruptions.js'
import { UpstreamCluster } from './upstream-cluster.js'

const callerScript = fileURLToPath(new URL('./service-caller.js', import.meta.url))
const portsPerTrial = 1_024
/** The glob matches a single namespace, because the client is the only pod on its node. */
const inClientPod = ['sh', '-c', 'exec nsenter --net="$(echo /run/netns/cni-*)" "$@"', 'sh']

export const withUpstreamCluster: TrialCluster = async use => {
  const lab = await Lab.start()
  try {
    const cluster = await UpstreamCluster.start(lab, nodeNames)
    await cluster.kubectl(
      'run',
      'client',
      '--image',
      nodeImage('pause'),
      '--overrides',
      JSON.stringify({ spec: { nodeName: clientNode } })
    )
    await cluster.kubectl('wait', 'pod/client', '--for=condition=Ready', '--timeout=2m')
    let trials = 0
    await use(disruption => runTrial(cluster, disruption, ++trials * portsPerTrial))
  } finally {
    await lab.stop()
  }
}

async function runTrial(
  cluster: UpstreamCluster,
  { windowMs, stopsHeartbeats, applyToUpstream }: Disruption,
  firstPort: number
): Promise<Trial> {
  const { controlPlaneMachine, kubectl } = cluster
  await resetWorkload(kubectl)
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: manifestsOf(nodeImage('nginx')) })
  await controlPlaneMachine.run('kubectl apply -f -; kubectl rollout status deployment/web', { input })
  await sleep(settleMs)
  const address = await kubectl('get', 'service/web', '-o=jsonpath={.spec.clusterIP}')
  const client = cluster
    .node(clientNode)
    .start([...inClientPod, process.execPath, callerScript, address, String(windowMs), String(firstPort)])
  await client.waitForOutput(/^ready$/m)
  if (stopsHeartbeats) await controlPlaneMachine.run(untilMidHeartbeat)
  client.child.stdin?.end()
  await applyToUpstream(cluster)
  const [trial] = await client.waitForOutput(/^\{.*\}$/m)
  cluster.node(targetNode).reconnect()
  await kubectl('uncordon', targetNode)
  return JSON.parse(trial)
}
