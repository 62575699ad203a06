// Starts the application once without faults, to learn whether it runs and how each of its Services can be probed.

import type {
  ConfigMap,
  Event,
  Ingress,
  NetworkPolicy,
  Pod,
  PodDisruptionBudget,
  Secret,
  Service
} from '../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import { isTransientHook, type Manifest } from '../../manifests/index.js'
import {
  type DiagnosedCause,
  findProbeRestarts,
  hasOwnEndpoints,
  isSelectedBy,
  objectName,
  serviceName,
  workloadName
} from '../diagnosis/index.js'
import {
  ExperimentApiClient,
  type ExperimentHost,
  findEndpointPods,
  install,
  isWebhookConfiguration,
  probesMax,
  rulesLagMs,
  sleep,
  type Task,
  withPodLimit
} from '../experiment/index.js'
import { checkDependencies } from './accounting/dependencies.js'
import { findObjectsWithoutEffect } from './accounting/effects.js'
import { explainEmptyService } from './accounting/empty-services.js'
import { checkInputs } from './accounting/inputs.js'
import { checkJobs } from './accounting/jobs.js'
import { Ledger, type LedgerEntry } from './accounting/ledger.js'
import { checkRoutes } from './accounting/routes.js'
import { checkService, hasEndpointPort } from './accounting/services.js'
import { checkCustomResources, checkWorkloads } from './accounting/workloads.js'
import {
  type Application,
  isWorkload,
  objectsOf,
  replicasOf,
  type ScenarioSettings,
  type Workload
} from './application.js'
import { chooseProbe, type ProbeFields } from './choose-probe.js'
import { awaitCreatedWorkloads, isOfApplication } from './created-workloads.js'
import { ingressProbes, throughEntry } from './entry-probes.js'
import { placementOf } from './placement.js'
import { clusterFields } from './setup/cluster-plan.js'
import { isIngress } from './setup/ingresses.js'
import type { Setup } from './setup/setup.js'
import { awaitStartup, type StartFailure } from './startup.js'

/** If the application does not start, there is no `application`, and `causes`, `failures` or `error` says why. */
export interface SurveyResult {
  readonly application?: Application
  /** The probes that restart their containers. */
  readonly causes: readonly DiagnosedCause[]
  /** The workloads that do not start for another reason. The rest of the application may start without them. */
  readonly failures?: readonly StartFailure[]
  readonly warnings: readonly string[]
  /** What the checks learned about the objects. */
  readonly entries?: readonly LedgerEntry[]
  readonly assumptions?: readonly string[]
  readonly error?: string
}

const standInProbeWarning =
  'The probe ran against a stand-in, which lacks many paths and commands of the real image. Confirm it with --runtime runc.'
/**
 * All probes of a scenario together make about this many calls, unless that leaves one with less than one call a
 * second.
 */
const callsPerSecond = { alone: 10, withWorkload: 2 }
const threadProbesMax = 50
const electionMs = 20_000
const endpointsPollMs = 500
const listedNamesMax = 3

export const surveyApplication = (host: ExperimentHost, setup: Setup): Task<SurveyResult> =>
  withPodLimit(host, survey(host, setup))

function* survey(host: ExperimentHost, setup: Setup): Task<SurveyResult> {
  const { settings, plan } = setup
  const client = new ExperimentApiClient(host)
  const objects = objectsOf(setup.manifests)
  yield* client.discover(true)
  const manifests = setup.manifests.filter(({ object }) => !lacksDefinition(client, object, objects))
  // No operator runs in the simulator, so its scenarios need not install custom resources again once they were accepted
  // here.
  const needed =
    host.name === 'simulator'
      ? manifests.filter(
          ({ object }) => !lacksDefinition(client, object, []) && object.kind !== 'CustomResourceDefinition'
        )
      : manifests
  const warnings: string[] = []
  const failedHooks: string[] = []
  const onFailedHook = ({ object }: Pick<Manifest, 'object'>): void => void failedHooks.push(objectName(object))
  // Each scenario repeats the warnings of the installation.
  const context = { host, client, warnings: [], hasRealImages: settings.runtime === 'runc', onFailedHook }
  const nodes = clusterFields(plan, settings).manifests.map(object => ({ object, file: 'a node' }))
  const all = [...nodes, ...manifests].map(manifest => ({ ...manifest, path: '' }))
  const webhooks = context.hasRealImages ? [] : all.filter(isWebhookConfiguration)
  const ledger = new Ledger()
  try {
    yield* install(
      all.filter(manifest => !webhooks.includes(manifest)),
      context
    )
    const startedMs = host.nowMs()
    const failures = yield* awaitStartup({ host, client, setup })
    if (failures.length > 0) {
      // The wait ends early for a probe that restarts its pod, so the other workloads may only have been slow.
      const restarted = yield* blameProbes(client, yield* client.listAll<Pod>('pods'), settings)
      return restarted ?? { causes: [], failures, warnings: [] }
    }
    const created = yield* awaitCreatedWorkloads(host, client, setup)
    const lasting = objectsOf(manifests.filter(manifest => !isTransientHook(manifest)))
    const inspection = { manifests: lasting, created, setup, settings, warnings, ledger }
    const { readyMs, unreachedPods, ...found } = yield* inspect(host, client, inspection)
    // A pod without a readiness probe counts as started, even if it never listens.
    const restarted = yield* blameProbes(client, unreachedPods, settings)
    if (restarted !== undefined) return restarted
    yield* checkJobs({ host, client, setup }, failedHooks, ledger)
    checkCustomResources({ all: objects, installed: objectsOf(manifests), hasOperator: created.length > 0 }, ledger)
    checkInputs(setup.written, setup.placeholders, ledger)
    findObjectsWithoutEffect([...setup.written, ...created], ledger)
    yield* install(webhooks, context)
    const application = { ...found, manifests: needed, startupMs: readyMs - startedMs }
    return {
      application,
      causes: [],
      warnings: [...new Set(warnings)],
      entries: ledger.entries,
      assumptions: ledger.assumptions
    }
  } catch (error) {
    return { causes: [], warnings, error: (error as Error).message }
  }
}

/**
 * Returns the result if probes have restarted any of these pods without a fault. No scenario could recover from that.
 */
function* blameProbes(
  client: ExperimentApiClient,
  pods: readonly Pod[],
  settings: ScenarioSettings
): Task<SurveyResult | undefined> {
  if (pods.length === 0) return undefined
  const hasStandIns = settings.host === 'threads' && settings.runtime !== 'runc'
  const restarts = findProbeRestarts(pods, yield* client.listAll<Event>('events.'))
  // A stand-in listens where and when the real program would, but lacks many of its paths and commands.
  const causes = restarts
    .filter(({ text }) => !hasStandIns || text.includes('refused'))
    .map(cause => ({ ...cause, failedCalls: 0 }))
  if (causes.length === 0) return undefined
  return { causes, warnings: hasStandIns ? [standInProbeWarning] : [] }
}

interface Inspection {
  readonly manifests: readonly ApiObject[]
  readonly created: readonly Workload[]
  readonly setup: Setup
  readonly settings: ScenarioSettings
  readonly warnings: string[]
  /** Each check records here what it has exercised, found or assumed. */
  readonly ledger: Ledger
}

interface Inspected extends Omit<Application, 'startupMs' | 'manifests'> {
  /** When the Services responded. */
  readonly readyMs: number
  /** The pods behind the Services that could not be called. */
  readonly unreachedPods: readonly Pod[]
}

function* inspect(host: ExperimentHost, client: ExperimentApiClient, inspection: Inspection): Task<Inspected> {
  const { manifests, created, settings, ledger } = inspection
  const installed = [...(yield* readBack<Workload>(client, manifests.filter(isWorkload))), ...created]
  checkWorkloads(installed, ledger)
  const workloads = installed.filter(workload => replicasOf(workload) > 0)
  const written = new Set(manifests.map(objectName))
  const services = (yield* client.listAll<Service>('services')).filter(
    service => written.has(objectName(service)) || (settings.runtime === 'runc' && isOfApplication(service))
  )
  const pods = yield* client.listAll<Pod>('pods')
  const backends = new Map<Service, readonly Pod[]>()
  for (const service of services) {
    const selected = pods.filter(
      ({ metadata, spec }) =>
        (spec.restartPolicy === 'Always' || created.length > 0) &&
        isSelectedBy(service, metadata.namespace, metadata.labels)
    )
    const isWritten = host.name === 'threads' && hasOwnEndpoints(service)
    backends.set(service, isWritten ? yield* awaitEndpointPods(host, client, service, settings) : selected)
  }
  const leadsToPrimary = (service: Service): boolean => {
    const [pod, second] = backends.get(service) ?? []
    if (pod === undefined || settings.runtime !== 'runc') return false
    const hasSiblings = pods.some(other => other !== pod && workloadName(other) === workloadName(pod))
    const isForOnePod = Object.values(service.spec.selector ?? {}).includes(pod.metadata.name ?? '')
    return hasOwnEndpoints(service) || (second === undefined && hasSiblings && !isForOnePod)
  }
  const { chosen, unprobed } = yield* chooseProbes(host, backends, inspection)
  const readyMs = host.nowMs()
  yield* checkServices(host, backends, unprobed, inspection)
  const policies = yield* readBack<NetworkPolicy>(client, manifests.filter(isNetworkPolicy))
  const check = { host, ledger, warnings: inspection.warnings, backends, pods, policies }
  const routes = yield* checkRoutes(check, yield* readBack<Ingress>(client, manifests.filter(isIngress)))
  const inputs = {
    configMaps: yield* client.listAll<ConfigMap>('configmaps'),
    secrets: yield* client.listAll<Secret>('secrets'),
    isSimulated: ({ image = '' }) => host.name === 'simulator' || inspection.setup.simulatedImages.includes(image)
  }
  yield* checkDependencies(check, inputs)
  const routed = routes.filter(({ service }) => !hasOwnProbe(service, settings))
  const probes = withIntervals(
    host,
    [...chosen, ...ingressProbes(routed, host.name === 'threads' ? { timeout: '3s' } : {})],
    inspection
  )
  const budgets = yield* client.listAll<PodDisruptionBudget>('poddisruptionbudgets')
  return {
    workloads,
    services,
    primaryServices: services.filter(leadsToPrimary),
    budgets,
    probes,
    readyMs,
    unreachedPods: [...unprobed.keys()].flatMap(service => backends.get(service) ?? []),
    placement: placementOf(pods, settings)
  }
}

/** The pods may be ready before they have elected the one that writes the endpoints. */
function* awaitEndpointPods(
  host: ExperimentHost,
  client: ExperimentApiClient,
  { metadata, spec }: Service,
  { runtime }: ScenarioSettings
): Task<Pod[]> {
  const deadlineMs = host.nowMs() + (runtime === 'runc' && spec.ports?.length ? electionMs : 0)
  for (; ; yield* sleep(host, endpointsPollMs)) {
    const pods = yield* findEndpointPods(client, metadata.name, metadata.namespace)
    if (pods.length > 0 || host.nowMs() >= deadlineMs) return pods as unknown as Pod[]
  }
}

/**
 * Charts often include objects for other software, such as a ServiceMonitor. A misspelled built-in kind stays an error.
 */
function lacksDefinition(client: ExperimentApiClient, { apiVersion }: ApiObject, all: readonly ApiObject[]): boolean {
  const [group = ''] = apiVersion.split('/')
  const isDefined = all.some(
    ({ kind, metadata }) => kind === 'CustomResourceDefinition' && metadata.name?.endsWith(`.${group}`)
  )
  return group.includes('.') && !isDefined && !client.servesGroup(group)
}

function* readBack<T extends ApiObject>(client: ExperimentApiClient, manifests: readonly ApiObject[]): Task<T[]> {
  const keyOf = ({ kind, metadata }: ApiObject): string => `${kind}/${metadata.namespace ?? 'default'}/${metadata.name}`
  const keys = new Set(manifests.map(keyOf))
  const found: T[] = []
  for (const kind of new Set(manifests.map(object => object.kind)))
    found.push(...(yield* client.listAll<T>(kind.toLowerCase())))
  return found.filter(object => keys.has(keyOf(object)) && !isFinishedPod(object))
}

const isNetworkPolicy = ({ apiVersion, kind }: ApiObject): boolean =>
  kind === 'NetworkPolicy' && apiVersion === 'networking.k8s.io/v1'

const isFinishedPod = (object: ApiObject): boolean =>
  object.kind === 'Pod' && ((object as Pod).spec.restartPolicy ?? 'Always') !== 'Always'

/** `unprobed` says for each Service with pods why the scenarios do not call it. */
function* chooseProbes(
  host: ExperimentHost,
  backends: ReadonlyMap<Service, readonly Pod[]>,
  { settings, warnings }: Inspection
): Task<{ readonly chosen: ProbeFields[]; readonly unprobed: ReadonlyMap<Service, string> }> {
  const chosen: ProbeFields[] = []
  const unprobed = new Map<Service, string>()
  if (host.name === 'simulator') yield* sleep(host, rulesLagMs)
  for (const [service, pods] of backends) {
    const [backend] = pods
    if (backend === undefined || hasOwnProbe(service, settings)) continue
    if (!hasOwnEndpoints(service) && !hasEndpointPort(service, pods)) continue
    const probe = yield* chooseProbe(host, service, backend, warnings)
    if (typeof probe === 'string') unprobed.set(service, probe)
    else chosen.push(yield* throughEntry(host, service, probe, warnings))
  }
  return { chosen, unprobed }
}

/** Returns all probes of the scenarios, including the user's. */
function withIntervals(
  host: ExperimentHost,
  chosen: readonly ProbeFields[],
  { settings, warnings }: Inspection
): object[] {
  const count = chosen.length + settings.probes.length
  const countMax = host.name === 'simulator' ? probesMax : threadProbesMax
  if (count > countMax)
    throw new Error(`the manifests need ${count} probes, and the limit is ${countMax}: test a part of them`)
  if (count === 0 && settings.workload === undefined)
    warnings.push('There was no Service to call, so the scenarios only checked that the pods return.')
  const rate = settings.workload === undefined ? callsPerSecond.alone : callsPerSecond.withWorkload
  const everyMs = host.name === 'simulator' ? 100 : 100 * Math.min(10, Math.ceil((10 * count) / rate))
  return [...chosen.map(probe => ({ ...probe, every: `${everyMs}ms` })), ...settings.probes.map(({ fields }) => fields)]
}

const hasOwnProbe = ({ metadata }: Service, { probes }: ScenarioSettings): boolean =>
  probes.some(
    ({ call }) => call.command === undefined && call.name === metadata.name && call.namespace === metadata.namespace
  )

/** Only the Services of the manifests are judged, because the user cannot change those of an operator. */
function* checkServices(
  host: ExperimentHost,
  backends: ReadonlyMap<Service, readonly Pod[]>,
  unprobed: ReadonlyMap<Service, string>,
  { setup, settings, warnings, ledger }: Inspection
): Task<void> {
  const written = new Set(setup.written.map(objectName))
  const assumedPorts: string[] = []
  const calledOnce: string[] = []
  for (const [service, pods] of backends) {
    const name = serviceName(service)
    if (!written.has(name)) continue
    if (pods.length === 0 && hasOwnProbe(service, settings)) ledger.exercised(name)
    else if (pods.length === 0) explainEmptyService(service, setup.written, ledger)
    else if (hasOwnEndpoints(service) && unprobed.has(service))
      ledger.untested(name, `${name} ${unprobed.get(service)}.`)
    else if (hasOwnEndpoints(service)) ledger.exercised(name)
    else {
      const hasResponded = yield* checkService(
        { host, setup, ledger, services: [...backends.keys()], assumedPorts },
        service,
        pods
      )
      if (hasResponded && unprobed.has(service)) calledOnce.push(`${name} ${unprobed.get(service)}`)
    }
  }
  if (calledOnce.length > 0)
    warnings.push(`Called only before the faults (--probe): ${firstNames(calledOnce, listedNamesMax)}.`)
  if (assumedPorts.length > 0)
    ledger.assume(
      `Pods listen behind ${firstNames(assumedPorts, listedNamesMax)}, although they declare no such containerPort. Declare the real one.`
    )
}
