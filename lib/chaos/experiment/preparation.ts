// Prepares an experiment before its first step. It injects no faults, and throws `Obstacle` if the experiment does not fit the cluster.

import { aim, type Fault, FaultError, kindOf, type Topology, wantedFor } from '../../faults/index.js'
import { healthOf } from '../../kubernetes/health/index.js'
import { firstNames, formatDuration } from '../../runtime/std/index.js'
import { isHealthy, type Judgement, type ObjectName } from './condition.js'
import { type Experiment, type Manifest, type Single, singlesOf } from './experiment.js'
import { answerOf, type ExperimentHost, Obstacle, type Task } from './host.js'
import { type Objects, whyOf } from './objects.js'
import type { Observer } from './observer.js'
import type { Performer } from './performer.js'
import type { Prober } from './prober.js'
import { pathInFault } from './step-reader.js'

export interface Crew {
  readonly host: ExperimentHost
  readonly objects: Objects
  readonly observer: Observer
  readonly performer: Performer
  readonly probers: readonly Prober[]
}

const readyMs = 60_000
const probeReadyMs = 20_000
const awaited = ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'Pod']

export function* prepare(experiment: Experiment, crew: Crew): Task<void> {
  const { objects, observer, performer, probers } = crew
  const steps = singlesOf(experiment.steps)
  // A step may create pods that later steps target, so the host validates those later steps only when they run.
  const making = steps.findIndex(({ verb }) => ['apply', 'patch', 'run'].includes(verb))
  const early = making < 0 ? steps : steps.slice(0, making + 1)
  yield* checkTargets(crew.host, steps, false)
  yield* checkProbeNodes(crew.host, experiment)
  yield* objects.discover()
  for (const manifest of experiment.manifests) {
    const { holds, text } = yield* performer.apply([manifest])
    if (!holds) throw new Obstacle(text, manifest.path)
  }
  yield* checkNames(experiment, crew)
  for (const manifest of experiment.manifests.filter(({ object }) => awaited.includes(object.kind))) {
    const { holds, text } = yield* observer.until(() => readiness(objects, manifest), true, readyMs)
    if (!holds) throw new Obstacle(`not ready after ${formatDuration(readyMs)}: ${text}`, manifest.path)
  }
  yield* checkTargets(crew.host, early, true)
  for (const prober of probers) {
    const { holds, text } = yield* observer.until(() => answers(prober), true, probeReadyMs)
    if (!holds) throw new Obstacle(`the probe fails before any fault is injected: ${text}`, `${prober.probe.path}.call`)
  }
}

function* checkProbeNodes(host: ExperimentHost, { probes }: Experiment): Task<void> {
  for (const { call, path } of probes) {
    if (typeof call === 'string' || call.node === undefined) continue
    const { machines } = yield* answerOf(host.topology({ pods: false }))
    if (!machines.some(({ name, isNode }) => isNode && name === call.node))
      throw new Obstacle(`there is no built-in node ${call.node}: they are named worker-1, worker-2 and so on`, `${path}.node`)
  }
}

function* checkTargets(host: ExperimentHost, steps: readonly Single[], ofPods: boolean): Task<void> {
  const topology = yield* answerOf(host.topology({ pods: ofPods, zones: true }))
  const nodes = [...topology.machines.filter(({ isNode }) => isNode), ...(topology.foreign ?? [])].map(({ name }) => name)
  const ids = steps.flatMap(step => (step.verb === 'fault' ? (step.fault.id ?? []) : []))
  for (const step of steps) {
    if (step.verb === 'drain' && !nodes.includes(step.node))
      throw new Obstacle(`there is no node ${step.node}; there are ${firstNames(nodes, 5) || 'none'}`, `${step.path}.drain`)
    if (step.verb !== 'fault' || step.fault.targets.some(target => ids.includes(target))) continue
    try {
      if (wantedFor(step.fault).pods === ofPods) rehearse(step.fault, topology)
    } catch (error) {
      throw error instanceof FaultError ? new Obstacle(error.message, `${step.path}.${pathInFault(error)}`) : error
    }
  }
}

/**
 * Throws the `FaultError` that injecting the fault now would cause. An action that heals pods is skipped, because it is
 * validated against the active faults, and there are none yet.
 */
function rehearse(fault: Fault, topology: Topology): void {
  const kind = kindOf(fault)
  if (kind.mends === true && (fault.targets.length === 0 || wantedFor(fault).pods)) return
  const hit = aim(kind, fault, topology)
  const refusal = kind.refusal?.({ id: '', fault, hit }, topology)
  if (refusal !== undefined) throw new FaultError(refusal)
}

/** Validates the component and resource names in the experiment. Resource names are skipped if a step may define new resources. */
function* checkNames({ steps: groups, always, eventually }: Experiment, { objects, observer }: Crew): Task<void> {
  const steps = singlesOf(groups)
  const defines = (step: Single): boolean =>
    step.verb === 'run' || (step.verb === 'apply' && step.manifests.some(({ object }) => object.kind === 'CustomResourceDefinition'))
  const isKnown = !steps.some(defines)
  for (const one of [...always, ...steps, ...eventually]) {
    if ('condition' in one && (isKnown || 'parts' in one.condition.of)) yield* observer.look(one.condition)
    else if ('object' in one && isKnown) yield* objects.resourceOf(one.object)
  }
}

function* readiness(objects: Objects, { object: { kind, metadata }, path }: Manifest): Task<Judgement> {
  const name: ObjectName = {
    path,
    resource: kind.toLowerCase(),
    name: metadata.name,
    namespace: metadata.namespace ?? 'default',
    selector: ''
  }
  const list = yield* objects.list(name)
  if (!list.ok) return { holds: false, text: whyOf(list.error) }
  const [object] = list.value.items
  return { holds: object !== undefined && isHealthy(object), text: `${kind} ${metadata.name}: ${object ? healthOf(object).text : 'gone'}` }
}

function* answers(prober: Prober): Task<Judgement> {
  const { isAnswered, why } = yield* prober.takeBaseline()
  return { holds: isAnswered, text: why }
}
