// Records what `diagnose: true` needs during a run, and then asks lib/tools/chaos/diagnosis for the causes.

import { hasTrait } from '../../../faults/index.js'
import type { Event, Pod, PodDisruptionBudget, Service } from '../../../kubernetes/kinds/index.js'
import { findPodOverloads, History, type Step, shortChainOf } from '../../../observability/history/why/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { PodChain } from '../../findings/index.js'
import {
  type Diagnosis,
  diagnose,
  type FinalState,
  type Incident,
  type Overload,
  objectName,
  PodHistories
} from '../diagnosis/index.js'
import { toHostMs } from '../probe/index.js'
import { selectAll } from './api-client.js'
import { ExperimentRunError, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ExperimentContext } from './preparation.js'
import type { ExperimentProber } from './prober.js'
import { readRunHistory } from './run-history.js'
import type { StepPeriod } from './step-executor.js'
import { describeUnhealthyPods } from './unhealthy-pods.js'

export interface ExperimentDiagnosis extends Diagnosis {
  /** Describes some of the pods that were unhealthy at the end. */
  readonly unhealthyPods: readonly string[]
  /** The workloads of all pods that were not ready at the end, such as `deployment/web`. */
  readonly unreadyWorkloads: readonly string[]
  /** For the objects that findings may be about, the recorded causes of the loss of their first pod. */
  readonly lostPods?: readonly (PodChain & { readonly object: string })[]
}

const lostPodsMax = 10

/** These faults make their whole target unavailable. */

const finalResources = [
  'pods',
  'events.',
  'deployments',
  'statefulsets',
  'daemonsets',
  'hpa',
  'mutatingwebhookconfigurations',
  'validatingwebhookconfigurations'
]
const fullMessage = 'the pods changed too often for a diagnosis: shorten the run, or remove `diagnose`'
/** Kubernetes notices a lost node after up to 55 s, and evicts its pods five minutes later. */
export const evictionMs = 355_000

export class DiagnosisRecorder {
  diagnosis: ExperimentDiagnosis | undefined
  readonly #context: ExperimentContext
  readonly #pods = new PodHistories()
  #end: Omit<FinalState, 'lostNodes'> | undefined

  constructor(context: ExperimentContext) {
    this.#context = context
    for (const prober of context.probers) prober.failedCalls = []
  }

  /** Lists the pods, and records their changes from now on. It returns a task if that needs one. */
  *follow(elapsedMs: () => number, isFinished: () => boolean): Task<Task<ConditionResult> | undefined> {
    const { host, observer } = this.#context
    const record = (pods: readonly object[]): ConditionResult => ({
      holds: this.#pods.record(this.#pods.isEmpty ? -1 : elapsedMs(), pods as readonly Pod[]),
      text: fullMessage
    })
    if (host.followStored === undefined)
      return yield* observer.follow(selectAll('pods'), pods => record(pods.list()), isFinished)
    record(host.followStored<Pod>('pods', (pod, isDeleted) => this.#pods.recordChange(elapsedMs(), pod, isDeleted)))
    return undefined
  }

  /** Call this after the last step. It records nothing if a fault still keeps the API down. */
  *recordEnd(atMs: number, hasStalled: boolean): Task<void> {
    const all: TracedObject[] = []
    for (const resource of finalResources) {
      const list = yield* this.#context.objects.list(selectAll(resource))
      if (!list.ok) return
      all.push(...list.value.items)
    }
    const ofKind = (pattern: RegExp): TracedObject[] => all.filter(({ kind }) => pattern.test(kind))
    this.#end = {
      ...{ atMs, hasStalled, pods: ofKind(/^Pod$/) as unknown as Pod[], workloads: ofKind(/Deployment|Set/) },
      ...{
        events: ofKind(/^Event$/) as unknown as Event[],
        autoscalers: ofKind(/Autoscaler/),
        webhookConfigurations: ofKind(/Webhook/)
      }
    }
  }

  /** Call this after the faults are healed and the last call has ended. */
  *check(startedMs: number): Task<ConditionResult> {
    const { objects: client, executor, probers } = this.#context
    const nodes = (yield* client.listAll<TracedObject>('nodes')).map(({ metadata }) => metadata.name)
    const services = yield* client.listAll<Service>('services')
    const serviceOf = ({ probe: { call } }: ExperimentProber): Service | undefined =>
      typeof call === 'string' || call.command !== undefined
        ? undefined
        : services.find(({ metadata }) => metadata.name === call.name && metadata.namespace === call.namespace)
    const applicationProbers = probers.filter(({ probe }) => typeof probe.call !== 'string')
    if (
      applicationProbers.some(
        ({ stats, failedCalls = [] }) => stats.report().answered + failedCalls.length < stats.report().calls
      )
    )
      throw new ExperimentRunError(
        'too many calls failed for a diagnosis: shorten the run, or raise `every`',
        'diagnose'
      )
    if (this.#pods.isFull) throw new ExperimentRunError(fullMessage, 'diagnose')
    const [incidents, end] = [executor.periods(startedMs).flatMap(period => toIncident(period, nodes) ?? []), this.#end]
    const isLost = ({ kind, atMs, untilMs }: Incident): boolean =>
      kind === 'node' &&
      untilMs + 1_000 >= (end?.atMs ?? 0) &&
      untilMs - atMs + executor.clockSteps.skippedMsSince(startedMs + atMs) > evictionMs
    const diagnosis = diagnose({
      incidents,
      isSimulated: this.#context.host.name === 'simulator',
      ...(end && { end: { ...end, lostNodes: incidents.filter(isLost).flatMap(({ targets }) => targets) } }),
      failedCalls: applicationProbers.flatMap(prober => {
        const shared = { probe: prober.probe.name, everyMs: prober.probe.everyMs, service: serviceOf(prober) }
        return (prober.failedCalls ?? []).map(call => Object.assign(call, shared))
      }),
      pods: this.#pods.all,
      ...(yield* this.#readOverloads(startedMs)),
      services: [...new Set(probers.flatMap(prober => serviceOf(prober) ?? []))],
      budgets: yield* client.listAll<PodDisruptionBudget>('poddisruptionbudgets'),
      events: yield* client.listAll<Event>('events.')
    })
    const { unreadyWorkloads } = this.#pods
    const subjects = diagnosis.causes.filter(({ isAvoidable }) => isAvoidable).map(({ subject }) => subject)
    const lostPods = yield* this.#explainLostPods([...new Set([...subjects, ...unreadyWorkloads])])
    const hasSkippedTime = executor.clockSteps.skippedMsSince(startedMs) > 0
    const causes = diagnosis.causes.map(cause => ({ ...cause, ...(hasSkippedTime && { hasSkippedTime }) }))
    this.diagnosis = {
      ...diagnosis,
      causes,
      unreadyWorkloads,
      lostPods,
      unhealthyPods: yield* describeUnhealthyPods(client)
    }
    return checkDiagnosis(diagnosis)
  }

  /** Only the history has the overloads. */
  *#readOverloads(startedMs: number): Task<{ readonly overloads?: readonly Overload[] }> {
    const { host, executor } = this.#context
    if (host.history === undefined) return {}
    const clock = executor.clockSteps.clockSince(startedMs)
    const history = yield* readRunHistory(host, clock, () => host.nowMs() - startedMs, 0)
    const toRunMs = (clusterMs: number): number => toHostMs(clock, clusterMs - history.startedMs)
    const overloads = findPodOverloads(new History(history.records)).map(
      ({ start: { entry, clusterMs }, untilMs }) => ({
        pod: entry.object.slice('Pod/'.length),
        atMs: toRunMs(clusterMs),
        untilMs: toRunMs(untilMs),
        reason: entry.why.reason ?? ''
      })
    )
    return overloads.length === 0 ? {} : { overloads }
  }

  /** A pod is left out if the record cannot explain it, because that must not change the verdict. */
  *#explainLostPods(objects: readonly string[]): Task<NonNullable<ExperimentDiagnosis['lostPods']>> {
    const chains = []
    for (const object of objects.slice(0, lostPodsMax)) {
      const { name, namespace = 'default' } = this.#pods.firstLostPodOf(object)?.metadata ?? {}
      const answer = name === undefined ? undefined : this.#context.host.why?.(`pod/${name}`, namespace)
      while (answer?.done === false) yield
      if (answer?.value === undefined) continue
      chains.push({ object, pod: `${namespace}/${name}`, steps: shortChainOf(answer.value).map(describeStep) })
    }
    return chains
  }
}

const describeStep = ({ text, gap }: Step): string => (gap === undefined ? text : `${text} (${gap})`)

/** Lists the avoidable causes first. */
function checkDiagnosis({ causes }: Diagnosis): ConditionResult {
  const lines = causes
    .toSorted((a, b) => Number(b.isAvoidable) - Number(a.isAvoidable))
    .map(
      ({ isAvoidable, text, failedCalls }) =>
        `${isAvoidable ? 'Avoidable' : 'Unavoidable'}, ${formatCount(failedCalls, 'failed call')}: ${text}`
    )
  return { holds: causes.every(({ isAvoidable }) => !isAvoidable), text: lines.join('\n') }
}

function toIncident(
  { step, targets, atMs, untilMs, hasFailed }: StepPeriod,
  nodes: readonly string[]
): Incident | undefined {
  const incident = (kind: Incident['kind'], names: readonly string[] = []): Incident => ({
    kind,
    atMs,
    untilMs,
    hasFailed,
    targets: names
  })
  if (step.verb === 'drain') return { ...incident('drain', [step.node]), workloads: step.workloads }
  if (step.verb === 'apply')
    return {
      ...incident('change'),
      replicas: new Map(step.manifests.map(({ object }) => [objectName(object), object.spec?.replicas]))
    }
  if (step.verb === 'delete' && step.object.name === undefined) return incident('replace')
  if (step.verb === 'delete') return incident('pod', [`${step.object.namespace}/${step.object.name}`])
  if (step.verb === 'uncordon' || step.verb === 'addNodes') return undefined
  if (step.verb === 'removeNode') return incident('node', [step.node])
  if (step.verb === 'patch' && /^no(des?)?$/.test(step.object.resource)) return undefined
  if (step.verb !== 'fault') return incident('change')
  if (!hasTrait(step.fault, 'diagnosed')) return undefined
  if (step.fault.targets.length > 1) return incident('split')
  const hitNodes = nodes.filter(node => targets.includes(node))
  if (hitNodes.length > 0) return incident(hitNodes.length === nodes.length ? 'cluster' : 'node', hitNodes)
  if (targets.includes('root/dns')) return incident('dns')
  if (targets.some(target => target.endsWith('/apiserver'))) return incident('api')
  const pods = targets.filter(target => target.startsWith('pod/')).map(target => target.slice('pod/'.length))
  const keys = pods.map(pod => (pod.includes('/') ? pod : `default/${pod}`))
  return keys.length === 0 ? undefined : { ...incident('pod', keys), isPause: hasTrait(step.fault, 'freezing') }
}
