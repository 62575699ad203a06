// The `kills` benchmark checks that memory use levels off while every kind of component is killed repeatedly.
//
// Killing a thread frees whatever it has leaked. One store member, one API server and one node are therefore never
// killed, and their heaps are reported. Events are deleted at each rollout. They expire only after an hour, so the
// stored data would otherwise grow for the whole run.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ActorLine } from '../lib/kubernetes/health/index.js'
import { machineOf } from '../lib/runtime/actor/index.js'
import { Client } from '../lib/testing/index.js'
import { ClusterProcess, kabukiCommand } from './cluster-process.js'
import { heapProbeEnv, measureHeaps } from './heap-probe-client.js'
import { median } from './measurement-rounds.js'
import { residentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'
import { steadyWorkload, webDeployment } from './week-workload.js'

const killsTotal = 3_000
const killsPerPeriod = 500
/** A container that is killed again and again waits minutes for its restart, so the pods are replaced. */
const killsPerRollout = 250
const pollMs = 50
const recoveryTimeoutMs = 300_000
const flags = ['--apiservers', '2']
const spared = /^(control-0\/(store|apiserver)$|worker-1\/)/
const kinds =
  'store apiserver controller controller-manager scheduler container kubelet kube-proxy containers dns fabric dashboard node'.split(
    ' '
  )
/** `kabuki` configures the C library to return freed memory to the system, which `node kabuki.js` cannot do. */
const launchCommands = {
  kabuki: [kabukiCommand],
  node: [process.execPath, kabukiCommand.replace(/launcher\.js$/, 'kabuki.js')]
}
const growthLabel = 'growth in the last third'

export const kills: Scenario = {
  name: 'kills',
  description: `${killsTotal} kills of all kinds of component, in a cluster started by \`kabuki\` and in one started by \`node kabuki.js\``,
  targets: Object.keys(launchCommands).map(name => ({ measurement: `${name}: ${growthLabel}`, at: 'most', value: 3 })),
  async run() {
    const measurements: Measurement[] = []
    for (const [name, command] of Object.entries(launchCommands)) {
      if (process.env.KABUKI_BENCH_PARTS?.split(',').includes(name) === false) continue
      const cluster = await ClusterProcess.startWithCommand(command, flags, { ...process.env, ...heapProbeEnv })
      const client = new Client(cluster.kubeconfig)
      try {
        measurements.push(
          ...(await measure(cluster, client)).map(measurement => ({
            ...measurement,
            name: `${name}: ${measurement.name}`
          }))
        )
      } finally {
        client.close()
        await cluster.stop()
      }
    }
    return measurements
  }
}

async function measure(cluster: ClusterProcess, client: Client): Promise<Measurement[]> {
  const killer = new Killer(cluster)
  const [samples, heaps]: [number[], Measurement[]] = [[], []]
  for (const object of steadyWorkload) await client.apply(object)
  await (await fetch(cluster.pageUrl)).arrayBuffer() // The dashboard starts at its first request.
  await rollOut(client, 0)
  for (let done = 1; done <= killsTotal; done++) {
    await retry(() => killer.killNext())
    samples.push(residentBytes(cluster.pid) / 1e6)
    if (done % killsPerRollout !== 0) continue
    console.error(`${done} kills: ${Math.round(median(samples.slice(-killsPerRollout)))} MB`)
    await rollOut(client, done)
    await retry(async () => void (await client.request('DELETE', '/api/v1/namespaces/default/events')))
    // Heaps are measured only at the first and last rollout, because the probe collects garbage, which would hide
    // growth.
    if (done !== killsPerRollout && done !== killsTotal) continue
    for (const [thread, bytes] of Object.entries(await measureHeaps(cluster)))
      heaps.push({ name: `heaps of ${thread} after ${done} kills`, unit: 'MB', value: bytes / 1e6 })
  }
  const medianMemoryAt = (end: number): number => median(samples.slice(end - killsPerPeriod, end))
  const ends = Array.from({ length: killsTotal / killsPerPeriod }, (_, period) => (period + 1) * killsPerPeriod)
  return [
    ...ends.map(end => ({
      name: `kills ${end - killsPerPeriod + 1} to ${end}`,
      unit: 'MB resident',
      value: medianMemoryAt(end)
    })),
    {
      name: growthLabel,
      unit: '%',
      value: 100 * (medianMemoryAt(killsTotal) / medianMemoryAt((killsTotal * 2) / 3) - 1)
    },
    ...heaps.sort((a, b) => a.name.localeCompare(b.name)),
    ...kinds.map(kind => ({ name: `kills of ${kind}`, unit: 'count', value: killer.counts.get(kind) ?? 0 }))
  ]
}

/**
 * Kills the components and nodes in turn. It skips those that match `spared`, standbys, and those that have not
 * recovered from their last kill.
 */
class Killer {
  readonly counts = new Map<string, number>()
  readonly #cluster: ClusterProcess
  readonly #lastTurns = new Map<string, number>()
  #turn = 0

  constructor(cluster: ClusterProcess) {
    this.#cluster = cluster
  }

  async killNext(): Promise<void> {
    const lastTurn = ({ key }: Target): number => this.#lastTurns.get(key) ?? 0
    const { actors } = await this.#cluster.status()
    const [next] = actors
      .filter(isTarget)
      .flatMap(targetsOf)
      .sort((a, b) => lastTurn(a) - lastTurn(b))
    if (next === undefined) throw new Error('no component is running')
    const { kind, target, key } = next
    this.#lastTurns.set(key, ++this.#turn)
    // A component that is resumed restarts without its supervisor's back-off.
    const stayDown = kind !== 'container'
    await this.#cluster.kill(target, { stayDown })
    if (stayDown) await this.#cluster.resume(target)
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
  }
}

interface Target {
  readonly kind: string
  readonly target: string
  /**
   * Identifies the target in the kill rotation. A container gets a new address at each restart, so all containers of a
   * node share one key.
   */
  readonly key: string
}

function targetsOf({ actor, address }: ActorLine): Target[] {
  const machine = machineOf(address)
  const component = { kind: actor, target: address, key: actor === 'container' ? `${machine}/container` : address }
  return actor === 'kubelet' ? [component, { kind: 'node', target: machine, key: machine }] : [component]
}

const isTarget = ({ actor, address, state, turns, ready, leader }: ActorLine): boolean =>
  kinds.includes(actor) &&
  !spared.test(address) &&
  state === 'running' &&
  turns > 0 &&
  ready !== false &&
  leader !== false

/** Each rollout must complete, because memory would also level off in a cluster that has stopped working. */
function rollOut(client: Client, version: number): Promise<void> {
  return retry(async () => {
    const { metadata, spec } = await client
      .apply(webDeployment(version))
      .then(() => client.read(webDeployment(version)))
    await client.until(webDeployment(version), current => {
      const { observedGeneration, replicas, updatedReplicas, readyReplicas } = current?.status ?? {}
      return (
        observedGeneration === metadata.generation &&
        [replicas, updatedReplicas, readyReplicas].every(count => count === spec.replicas)
      )
    })
  })
}

async function retry(attempt: () => Promise<void>): Promise<void> {
  for (const untilMs = performance.now() + recoveryTimeoutMs; ; await sleep(pollMs)) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > untilMs) throw error
    }
  }
}
