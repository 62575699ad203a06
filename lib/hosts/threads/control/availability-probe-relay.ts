// Passes one call of a probe to the prober actor. The first call starts that actor, and it stops when no call has come
// for a while.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ProberArgs, ProberProtocol } from '../../../../actors/catalog.js'
import { podPrefixesOf, proberArgsOf } from '../../../kubernetes/topology/index.js'
import type { Outcome, Ref } from '../../../runtime/actor/index.js'
import {
  type CallerNode,
  chooseCallerNode,
  failedCall,
  type Probe,
  type ProbeCallResult,
  probeTimeoutMs,
  withCaller
} from '../../../tools/chaos/probe/index.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'
import { actorRetryMs, actorStartMs, keepActorRunning } from './on-demand-actor.js'

const prober = 'root/prober' as Ref<ProberProtocol>
const idleMs = 30_000
const lastCallers = new WeakMap<object, string>()

export async function probeService(cluster: ClusterWithFaults, probe: Probe): Promise<ProbeCallResult> {
  const { runtime, topology, loadedFaults } = cluster
  const args = proberArgsOf(topology.machines)
  if (args === undefined || args.runtime === 'simulated')
    throw new Error(
      'this cluster has no node that runs containers, so nothing can call or serve a Service: use another runtime, or --sim'
    )
  const podPrefixes = podPrefixesOf(topology.machines)
  const nodeNames = [...podPrefixes.keys()]
  const waitMs = (probe.timeoutMs ?? probeTimeoutMs) + actorStartMs
  if (probe.command !== undefined) {
    await ensureProber(cluster, args, {})
    const withoutKubelet = nodeNames.filter(node => !isRunning(cluster, `${node}/kubelet`))
    return unwrapReply(await runtime.call(prober, waitMs, 'runCommand', { probe, withoutKubelet }))
  }
  const nodes = nodeNames.map(node => callerNode(cluster, node))
  const caller = chooseCallerNode(
    probe.node,
    nodes,
    Object.keys(loadedFaults?.injector.conditions.links ?? {}),
    lastCallers.get(runtime)
  )
  if (typeof caller === 'string') return failedCall(caller)
  const { node } = caller
  if (probe.node === undefined) lastCallers.set(runtime, node)
  const podPrefix = podPrefixes.get(node) ?? ''
  await ensureProber(cluster, args, { podPrefix })
  return withCaller(probe, unwrapReply(await runtime.call(prober, waitMs, 'callService', { probe, podPrefix })), caller)
}

const isRunning = ({ runtime: { where } }: ClusterWithFaults, address: string): boolean =>
  where.of(address)?.paused === false && !where.isSilent(address)

function callerNode(cluster: ClusterWithFaults, name: string): CallerNode {
  const runs = (role: string): boolean => isRunning(cluster, `${name}/${role}`)
  return {
    name,
    isRunning: ['kubelet', 'kube-proxy', 'shim', 'runc'].some(runs),
    isProxyDown: !runs('kube-proxy')
  }
}

function unwrapReply(outcome: Outcome<ProbeCallResult>): ProbeCallResult {
  if (outcome.ok) return outcome.value
  throw new Error(`${prober} failed (${outcome.error.code}): \`kabuki status --all\` shows its state`)
}

async function ensureProber(
  cluster: ClusterWithFaults,
  args: ProberArgs,
  client: { readonly podPrefix?: string }
): Promise<void> {
  const { runtime } = cluster
  for (
    const untilMs = performance.now() + actorStartMs;
    performance.now() < untilMs && !cluster.isStopping;
    await sleep(actorRetryMs)
  ) {
    await keepActorRunning(cluster, 'prober', args, idleMs)
    const prepared = await runtime.call(prober, actorStartMs, 'prepare', client)
    if (prepared.ok && prepared.value) return
    if (!prepared.ok && prepared.error.code === 'no client')
      throw new Error(`cannot create the probe's client: ${prepared.error.detail}`)
  }
  throw new Error('the probe cannot read Services from the API: `kabuki status` shows what is wrong')
}
