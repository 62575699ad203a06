// Prepares an experiment before its first step. It injects no faults, and throws `ExperimentRunError` if the experiment
// does not fit the cluster.

import {
  type Fault,
  FaultError,
  type FaultTopology,
  faultKindOf,
  formatSuggestions,
  resolveTargets,
  topologyQueryFor
} from '../../../faults/index.js'
import { listenAfterAnnotation } from '../../../kubernetes/container-environment/index.js'
import { healthOf } from '../../../kubernetes/health/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { firstNames, formatDuration, parseDuration } from '../../../runtime/std/index.js'
import { isTransientHook } from '../../manifests/index.js'
import { describeApiError, type ExperimentApiClient, selectionOf } from './api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, sleep, type Task } from './cluster-interface.js'
import type { ConditionObserver } from './condition-observer.js'
import { type ConditionResult, isHealthy } from './expected-condition.js'
import {
  type ActionStep,
  durationMsMax,
  type Experiment,
  flattenSteps,
  type Manifest,
  type ProbeWithBounds,
  withNestedSteps
} from './experiment.js'
import { findImitations } from './imitated-pods.js'
import { install, isWebhookConfiguration } from './installer.js'
import type { OwnControllers } from './own-controllers.js'
import { findPool } from './pool-steps.js'
import type { ExperimentProber } from './prober.js'
import { findEndpointPods } from './selected-pods.js'
import { describeUncheckedField, serverFieldsOf } from './server-fields.js'
import type { SpellingCheck } from './spelling/spelling-check.js'
import type { StepExecutor } from './step-executor.js'
import { pathInFault } from './step-parser.js'
import { mayAddMembers } from './store-step.js'
import { describeUnhealthyPods } from './unhealthy-pods.js'
import type { WorkloadRunner } from './workload/workload-runner.js'

export interface ExperimentContext {
  readonly host: ExperimentHost
  readonly objects: ExperimentApiClient
  readonly observer: ConditionObserver
  readonly executor: StepExecutor
  readonly controllers: OwnControllers
  readonly spelling: SpellingCheck
  readonly probers: readonly ExperimentProber[]
  readonly workload: WorkloadRunner | undefined
}

const probeReadyTimeoutMs = 20_000
/** The longest time until a ready pod is in the rules of every simulated node. */
export const rulesLagMs = 1_500
const awaitedKinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'Pod']

export function* prepare(experiment: Experiment, context: ExperimentContext, warnings: string[]): Task<void> {
  const { host, objects: client, observer, probers } = context
  if (experiment.simulator !== undefined && host.name !== 'simulator')
    throw new ExperimentRunError(
      'this field applies only in the simulator: remove it, or use `kabuki chaos run --sim`',
      'simulator'
    )
  const steps = flattenSteps(experiment.steps)
  // A step may create pods that later steps target, so the host validates those later steps only when they run.
  const firstWriteIndex = steps.findIndex(({ verb }) => ['apply', 'patch', 'run', 'addNodes'].includes(verb))
  const earlySteps = firstWriteIndex < 0 ? steps : steps.slice(0, firstWriteIndex + 1)
  // A controller's machine is a target only once the controller has started.
  const hasControllers = experiment.controllers.length > 0
  if (!hasControllers) yield* checkTargets(host, steps, false)
  yield* checkPools(host, experiment)
  yield* context.controllers.checkNames()
  yield* checkProbeNodes(context.host, experiment)
  yield* client.discover()
  yield* context.spelling.checkSchemas()
  const installation = { host, client, warnings, hasRealImages: experiment.cluster?.runtime === 'runc' }
  // A real program may need its webhook's configuration to become ready.
  const webhooks =
    experiment.diagnose && !installation.hasRealImages ? experiment.manifests.filter(isWebhookConfiguration) : []
  yield* install(
    experiment.manifests.filter(manifest => !webhooks.includes(manifest)),
    installation
  )
  yield* context.controllers.start()
  if (hasControllers) yield* checkTargets(host, steps, false)
  yield* checkNames(experiment, context)
  function* rejectUnready(text: string, path: string): Task<never> {
    const head = `not ready after ${formatDuration(experiment.readyWithinMs)}: ${text}`
    const pods = yield* describeUnhealthyPods(client)
    const { failures } = yield* context.controllers.review()
    throw new ExperimentRunError([head, ...pods, ...failures].join('\n'), path)
  }
  for (const manifest of experiment.manifests.filter(
    ({ object }) => awaitedKinds.includes(object.kind) && !isTransientHook({ object })
  )) {
    const { holds, text } = yield* observer.pollUntil(
      () => checkReadiness(client, manifest),
      true,
      experiment.readyWithinMs
    )
    if (!holds) yield* rejectUnready(text, manifest.path)
  }
  for (const { condition, path } of experiment.ready) {
    const { holds, text } = yield* observer.waitFor(condition, true, experiment.readyWithinMs)
    if (!holds) yield* rejectUnready(text, path)
  }
  // A pod without a readiness probe is ready before it listens, and the nodes' rules follow a moment later.
  if (experiment.simulator !== undefined)
    yield* sleep(host, longestStartMs(experiment.manifests, experiment.simulator.listenAfterMs ?? 0) + rulesLagMs)
  yield* checkTargets(context.host, earlySteps, true)
  for (const prober of probers) {
    yield* checkServer(context, prober.probe)
    const reason = yield* prober.awaitResponse(Math.max(probeReadyTimeoutMs, experiment.readyWithinMs / 3))
    if (reason !== undefined)
      throw new ExperimentRunError(
        `the probe fails before any fault is injected: ${reason}`,
        `${prober.probe.path}.call`
      )
  }
  yield* install(webhooks, installation)
  yield* context.workload?.prepare() ?? []
  yield* context.spelling.readStore()
}

/** Returns how long the slowest simulated container takes to listen. */
export function longestStartMs(manifests: readonly Pick<Manifest, 'object'>[], defaultMs: number): number {
  const annotations = manifests.map(
    ({ object }) => (object.spec?.template ?? object).metadata?.annotations?.[listenAfterAnnotation]
  )
  return Math.min(durationMsMax, Math.max(defaultMs, ...annotations.map(text => parseDuration(String(text)) ?? 0)))
}

function* checkPools(host: ExperimentHost, { steps }: Experiment): Task<void> {
  for (const step of withNestedSteps(steps)) {
    if (step.verb === 'each') yield* findPool(host, step.pool, `${step.path}.each.pool`)
    if (step.verb === 'addNodes' && 'pool' in step.place && step.forNode === undefined)
      yield* findPool(host, step.place.pool, `${step.path}.addNodes.pool`)
  }
}

function* checkProbeNodes(host: ExperimentHost, { probes }: Experiment): Task<void> {
  for (const { call, path } of probes) {
    if (typeof call === 'string' || call.node === undefined) continue
    const { machines } = yield* awaitResult(host.topology({ pods: false }))
    const nodes = machines.flatMap(({ name, isNode }) => (isNode ? [name] : []))
    if (!nodes.includes(call.node))
      throw new ExperimentRunError(
        `there is no built-in node ${call.node}: ${formatSuggestions(call.node, nodes)}`,
        `${path}.node`
      )
  }
}

/** A simulated container gives the same response to every request, on threads as in the simulator. */
function* checkServer({ host, objects: client }: ExperimentContext, { call, path }: ProbeWithBounds): Task<void> {
  if (typeof call === 'string' || call.command !== undefined) return
  const [field] = serverFieldsOf(call)
  if (field === undefined) return
  const pods = (yield* findEndpointPods(client, call.name, call.namespace)) as unknown as Pod[]
  const imitations = [...(yield* findImitations(host, pods)).values()]
  if (!imitations.some(containers => containers.every(imitation => imitation === 'simulated'))) return
  const problem = describeUncheckedField(field, 'remove it, or run the real image with the runtime runc')
  throw new ExperimentRunError(problem, `${path}.${field.name}`)
}

function* checkTargets(host: ExperimentHost, steps: readonly ActionStep[], isPodPass: boolean): Task<void> {
  const topology = yield* awaitResult(host.topology({ pods: isPodPass, zones: true }))
  const nodes = [...topology.machines.filter(({ isNode }) => isNode), ...(topology.externalNodes ?? [])].map(
    ({ name }) => name
  )
  const ids = steps.flatMap(step => (step.verb === 'fault' ? (step.fault.id ?? []) : []))
  let mayHaveNewMembers = false
  for (const step of steps) {
    // Any later step may name a new node, so its targets are checked when it runs.
    if (step.verb === 'addNodes') return
    mayHaveNewMembers ||= mayAddMembers(step)
    if (step.forNode !== undefined) continue
    if ('node' in step && !nodes.includes(step.node))
      throw new ExperimentRunError(
        `there is no node ${step.node}; there are ${firstNames(nodes, 5) || 'none'}`,
        `${step.path}.${step.verb}`
      )
    if (
      step.verb !== 'fault' ||
      step.targetCommands.length > 0 ||
      step.fault.targets.some(target => ids.includes(target))
    )
      continue
    // The members that a step adds are not in the topology yet, so these targets are checked at their own step.
    if (mayHaveNewMembers && !isPodPass) continue
    try {
      if (topologyQueryFor(step.fault).pods === isPodPass) dryRunFault(step.fault, topology)
    } catch (error) {
      throw error instanceof FaultError
        ? new ExperimentRunError(error.message, `${step.path}.${pathInFault(error)}`)
        : error
    }
  }
}

/**
 * Throws the `FaultError` that injecting the fault now would cause. A healing action is skipped if it has no targets,
 * or if it targets pods. Its pod targets are validated against the active faults, and there are none yet.
 */
function dryRunFault(fault: Fault, topology: FaultTopology): void {
  const kind = faultKindOf(fault)
  if (kind.endsFaults === true && (fault.targets.length === 0 || topologyQueryFor(fault).pods)) return
  const affected = resolveTargets(kind, fault, topology)
  const rejection = kind.rejection?.({ id: '', fault, hit: affected }, topology)
  if (rejection !== undefined) throw new FaultError(rejection)
}

/**
 * Validates the component and resource names in the experiment. Either kind of name is skipped if a step may add to
 * that kind.
 */
function* checkNames(
  { steps: groups, always, eventually }: Experiment,
  { objects: client, observer, spelling }: ExperimentContext
): Task<void> {
  const steps = flattenSteps(groups)
  const mayDefineResources = (step: ActionStep): boolean =>
    step.verb === 'run' ||
    (step.verb === 'apply' && step.manifests.some(({ object }) => object.kind === 'CustomResourceDefinition'))
  const areResourcesKnown = !steps.some(mayDefineResources)
  const areComponentsKnown = !steps.some(step => mayAddMembers(step) || step.verb === 'addNodes')
  for (const element of [...always, ...steps, ...eventually]) {
    if ('forNode' in element) continue
    if ('condition' in element && ('parts' in element.condition.of ? areComponentsKnown : areResourcesKnown))
      yield* observer.check(element.condition)
    else if ('object' in element && areResourcesKnown) yield* client.resolveResource(element.object)
  }
  yield* spelling.checkSchemas()
}

function* checkReadiness(
  client: ExperimentApiClient,
  manifest: Pick<Manifest, 'path' | 'object'>
): Task<ConditionResult> {
  const { kind, metadata } = manifest.object
  const list = yield* client.list(selectionOf(manifest))
  if (!list.ok) return { holds: false, text: describeApiError(list.error) }
  const [object] = list.value.items
  return {
    holds: object !== undefined && isHealthy(object),
    text: `${kind} ${metadata.name}: ${object ? healthOf(object).text : 'gone'}`
  }
}
