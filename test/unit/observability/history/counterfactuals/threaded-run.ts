// Runs the experiment on threads, where it advances the clock. It asks at the end.

import { callControl, controlSocketPath } from '../../../../../lib/io/control/node/index.js'
import { conditionOf } from '../../../../simulation/simulated-cluster.js'
import { lastChangesOf, runSeconds } from './judge.js'
import { Observer, watchedKinds } from './observer.js'
import { workloads } from './workloads.js'

const { startCluster } = await import(new URL('../../../../../bundle/index.js', import.meta.url).href)

const timeoutMs = 120_000
/** With the default, a busy machine causes elections that no fault explains. */
const storeTiming = { electionTimeoutMs: 2_500, heartbeatIntervalMs: 250 }
const stepSecondsMax = 10
const untilHealedMs = 3_600_000

async function createWorkloads({ client }): Promise<void> {
  await client.apply(workloads)
  const isReady = object =>
    object?.status?.readyReplicas === 1 || object?.status?.ready === 1 || conditionOf(object ?? {}, 'Ready') === 'True'
  for (const object of workloads.filter(({ kind }) => kind !== 'Service'))
    await client.until(object, isReady, { timeoutMs })
}

async function watch(
  { client },
  observer: Observer,
  { apiVersion, kind, namespace },
  signal: AbortSignal
): Promise<void> {
  for await (const { type, object } of client.watch(apiVersion, kind, { namespace, signal }))
    observer.see(kind, object, type === 'DELETED', 0)
}

/** A fault's `forMs` is real time, which an advance does not shorten. So the run itself ends each fault. */
function actionsOf(cluster, faults) {
  return faults.flatMap(({ atSeconds, fault }) => {
    if (fault.forMs === undefined) return [{ atSeconds, act: () => cluster.break(fault) }]
    return [
      { atSeconds, act: () => cluster.break({ ...fault, forMs: untilHealedMs }) },
      { atSeconds: atSeconds + fault.forMs / 1000, act: () => cluster.break({ action: 'heal', targets: [fault.id] }) }
    ]
  })
}

async function injectFaults(cluster, observer: Observer, faults): Promise<void> {
  const status = () =>
    callControl(controlSocketPath(cluster.dataDir), { method: 'status', params: {} }, timeoutMs) as any
  const clusterMs = async () => Date.parse((await status()).clusterTime)
  const actions = actionsOf(cluster, faults)
  const startMs = await clusterMs()
  for (let second = 0; second < runSeconds;) {
    const { actors } = await status()
    const leaders = actors.filter(
      ({ actor, role, state }) => actor === 'store' && role === 'leader' && state === 'running'
    )
    observer.seeStoreLeader(leaders.length === 1 ? leaders[0].address : undefined, 0)
    for (const { act } of actions.filter(({ atSeconds }) => atSeconds === second)) await act()
    const later = actions.map(({ atSeconds }) => atSeconds).filter(atSeconds => atSeconds > second)
    second = Math.min(second + stepSecondsMax, runSeconds, ...later)
    // Real time has passed meanwhile, and more of it on a busy machine.
    const remainingMs = startMs + second * 1000 - (await clusterMs())
    if (remainingMs > 0) await cluster.advance(remainingMs)
  }
}

export async function answersOnThreads({ options, faults }) {
  const cluster = await startCluster({ ...options, ...storeTiming })
  const watching = new AbortController()
  try {
    await createWorkloads(cluster)
    const observer = new Observer()
    const watches = Promise.all(watchedKinds.map(kind => watch(cluster, observer, kind, watching.signal)))
    await Promise.race([watches, injectFaults(cluster, observer, faults)])
    const ask = async ([target, change]) => ({ when: 'at the end', change, answer: await cluster.why(target) })
    return await Promise.all(lastChangesOf(observer.changes).map(ask))
  } finally {
    watching.abort()
    await cluster.stop()
  }
}
