// The `zone-outage` benchmark repeats examples/studies/zone-outage.yaml on upstream's control plane with default flags.
// Two kwok processes play the nodes, and the one of the first zone is killed.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse } from 'yaml'
import { runCommand, type StudyFile, withFile } from './command-usage.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { createNodes, hasKwok, startKwok } from './kwok-cluster.js'
import type { Measurement, Scenario } from './scenario.js'
import { UpstreamControlPlane } from './upstream-control-plane.js'

const study: StudyFile = parse(readFileSync('examples/studies/zone-outage.yaml', 'utf8'))
const nodeCounts = [30, 300]
const zoneLabel = 'topology.kubernetes.io/zone'
const zones = ['a', 'b', 'c']
const deployments = '/apis/apps/v1/namespaces/default/deployments'
const replicas = 300
const pollMs = 1_000
const timeoutMs = 3_600_000

interface Recovery {
  readonly recoveryS: number
  /** How long it took to find that out, from the start of the cluster. */
  readonly tookS: number
}

export const zoneOutage: Scenario = {
  name: 'zone-outage',
  description: "the recovery from the loss of a zone in the simulator; peer: upstream with kwok's nodes",
  targets: nodeCounts.flatMap(nodes => [
    { measurement: `recovery, ${nodes} nodes`, at: 'least', value: 0.85, of: 'ratio' },
    { measurement: `recovery, ${nodes} nodes`, at: 'most', value: 1.15, of: 'ratio' }
  ]),
  async run() {
    if (!hasKwok()) throw new Error("this benchmark needs kwok and upstream's control plane on the PATH")
    const peers = await Promise.all(nodeCounts.map(recoverOnUpstream))
    const measurements: Measurement[] = []
    for (const [index, nodes] of nodeCounts.entries()) {
      const ours = await recoverInSimulator(nodes)
      const peer = peers[index] as Recovery
      measurements.push(
        { name: `recovery, ${nodes} nodes`, unit: 's', value: ours.recoveryS, peer: peer.recoveryS },
        { name: `time to find it, ${nodes} nodes`, unit: 's', value: ours.tookS, peer: peer.tookS, isCost: true }
      )
    }
    return measurements
  }
}

async function recoverInSimulator(nodes: number): Promise<Recovery> {
  const { vary: _, ...experiment } = study
  const { stdout, wallS } = await withFile({ ...experiment, cluster: { ...study.cluster, nodes } }, file =>
    runCommand(['study', file, '--seeds', '1', '-o', 'json'])
  )
  return { recoveryS: JSON.parse(stdout).variants[0].measures['all pods ready'].medianMs / 1000, tookS: wallS }
}

async function recoverOnUpstream(nodeCount: number): Promise<Recovery> {
  const startMs = performance.now()
  const cluster = (await UpstreamControlPlane.start({ hasDefaults: true })) as UpstreamControlPlane
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  const awaitReady = async (isExpected: (count: number) => boolean): Promise<void> => {
    for (const untilMs = performance.now() + timeoutMs; performance.now() < untilMs; await sleep(pollMs)) {
      const { status } = JSON.parse((await load.request('GET', `${deployments}/web`)).body.toString())
      if (isExpected(status.readyReplicas ?? 0)) return
    }
    throw new Error(`the Deployment on ${nodeCount} of kwok's nodes did not reach its expected size`)
  }
  try {
    cluster.startDefaultControllers()
    const doomed = startKwok(cluster, [`--manage-nodes-with-label-selector=${zoneLabel}=a`, '--cidr=10.128.0.0/14'])
    startKwok(cluster, [`--manage-nodes-with-label-selector=${zoneLabel}!=a`, '--cidr=10.132.0.0/14'])
    await createNodes(load, nodeCount, index => ({ [zoneLabel]: zones[index % zones.length] as string }))
    await load.request('POST', deployments, study.manifests?.[0])
    await awaitReady(count => count === replicas)
    doomed.kill('SIGKILL')
    const killedMs = performance.now()
    await awaitReady(count => count < replicas)
    await awaitReady(count => count === replicas)
    const endMs = performance.now()
    console.log(`upstream has recovered with ${nodeCount} nodes after ${Math.round((endMs - killedMs) / 1000)} s`)
    return { recoveryS: (endMs - killedMs) / 1000, tookS: (endMs - startMs) / 1000 }
  } finally {
    load.close()
    await cluster.stop()
  }
}
