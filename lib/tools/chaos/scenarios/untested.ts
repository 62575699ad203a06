// Says what the standard scenarios leave untested for an application.

import { firstNames } from '../../../runtime/std/index.js'
import { isTransientHook } from '../../manifests/index.js'
import { objectName } from '../diagnosis/index.js'
import { type Application, imagesOf, isJob, objectsOf, type ScenarioSettings, type Workload } from './application.js'
import { type Scenario, scenarios } from './catalogue.js'
import { possiblePrimaries, primariesMax } from './failover-steps.js'
import {
  dnsOutageMs,
  failoverMs,
  livenessMs,
  nodeDetectionMsMin,
  nodeLossMs,
  rolloutObstacleOf,
  scalableWorkloads,
  seconds
} from './steps.js'

type Selection = Readonly<Record<'selected' | 'applied', readonly Scenario[]>>

const listedNamesMax = 4
/** What a scenario needs in order to run. The others need a data workload, or have a reason for each workload. */
const needsByScenario: Readonly<Record<string, string>> = {
  'node-lost': 'a Service or a movable pod, and neither runc nor --workload',
  'zone-dies': 'several zones, and more nodes than zones',
  'dns-down': '--runtime',
  reapply: 'an autoscaler that can add a pod'
}
const shortName = (image: string): string => image.replace(/^.*\/|@.*/g, '')

/** Returns the reason why the scenario leaves the workload alone, if it does. */
export function skipReasonOf(
  { name, activities }: Scenario,
  workload: Workload,
  application: Application
): string | undefined {
  if (name === 'rollout') return rolloutObstacleOf(workload)
  if (name === 'replace-all' && workload.kind === 'Pod') return 'nothing would replace a bare Pod'
  if (activities?.includes('eviction') && workload.kind === 'DaemonSet')
    return 'a drain does not evict the pods of a DaemonSet'
  if (name !== 'reapply') return undefined
  const isScaled = scalableWorkloads(application).some(({ manifest }) => objectName(manifest) === objectName(workload))
  return isScaled ? undefined : 'no autoscaler can add a pod'
}

/** Names every scenario that did not run, and every workload that a scenario left alone. No list is cut short. */
function describeSkips(
  application: Application,
  { workload }: ScenarioSettings,
  { selected, applied }: Selection
): string[] {
  const scenariosByNeed = new Map<string, string[]>()
  const workloadsByClause = new Map<string, string[]>()
  const dataNeed = workload === undefined ? '--workload' : 'replicas on several nodes'
  for (const scenario of selected) {
    const { name } = scenario
    if (!applied.includes(scenario) && name !== 'rollout' && name !== 'replace-all') {
      scenariosByNeed.getOrInsert(needsByScenario[name] ?? dataNeed, []).push(name)
      continue
    }
    for (const each of application.workloads) {
      const reason = skipReasonOf(scenario, each, application)
      if (reason !== undefined)
        workloadsByClause.getOrInsert(`${name} scenario, because ${reason}`, []).push(objectName(each))
    }
  }
  return [
    ...[...scenariosByNeed].map(([need, names]) => `${names.join(', ')} did not run: that needs ${need}.`),
    ...[...workloadsByClause].map(([clause, names]) => `${names.join(', ')} took no part in the ${clause}.`)
  ]
}

export function untestedWarnings(
  application: Application,
  settings: ScenarioSettings,
  { selected, applied }: Selection,
  isSimulated: (image: string) => boolean
): string[] {
  const { manifests, workloads, probes, primaryServices } = application
  const jobs = objectsOf(manifests).filter(object => isJob(object) && !isTransientHook({ object }))
  const ran = (...names: string[]): boolean => applied.some(({ name }) => names.includes(name))
  const about = (names: readonly string[], text: (list: string) => string, namesMax = listedNamesMax): string | false =>
    names.length > 0 && text(firstNames(names, namesMax))
  const images = settings.runtime === 'runc' ? [] : imagesOf(workloads)
  const hasLostNodes = settings.host === 'threads' && ran('node-dies', 'partition')
  const returnedEarly = [
    ...(hasLostNodes && nodeDetectionMsMin + nodeLossMs(settings) < livenessMs(workloads) ? ['Nodes'] : []),
    ...(ran('dns-down') && dnsOutageMs(workloads, settings) < livenessMs(workloads) ? ['DNS'] : [])
  ]
  const warnings = [
    about(
      images.filter(isSimulated).map(shortName),
      list =>
        `These images were only simulated: ${list}. Their code, ports, probes, dependencies and data are untested. Add --runtime runc.`,
      // The simulator runs no image, so a list would say nothing.
      settings.host === 'simulator' ? 1 : listedNamesMax
    ),
    about(
      images.filter(image => !isSimulated(image)).map(shortName),
      list => `Stand-ins imitated ${list}. The real programs start, stop and fail over differently. Add --runtime runc.`
    ),
    about(
      probes.flatMap(probe =>
        'call' in probe && 'protocol' in probe && probe.protocol === 'tcp' ? String(probe.call) : []
      ),
      list => `Calls to ${list} only opened a TCP connection, and checked no response.`
    ),
    settings.workload === undefined &&
      settings.host === 'threads' &&
      `No data was checked. Add --workload${settings.runtime === 'runc' ? '' : ' and --runtime runc'}.`,
    ran('replica-lag', 'pod-pauses') &&
      possiblePrimaries({ workloads, primaryServices }).length > primariesMax &&
      `Only ${primariesMax} pods were tried as the primary. To choose the primary, write the scenarios out with --save and use podFrom in them.`,
    hasLostNodes && describeNodeLoss(settings),
    about(
      returnedEarly,
      list =>
        `${list} returned before the slowest liveness probe could fail. Add --for ${seconds(livenessMs(workloads))}.`
    ),
    jobs.length > 0 &&
      `These Jobs only had to start, and not to succeed or to survive a fault: ${jobs.map(objectName).join(', ')}.`,
    ...describeSkips(application, settings, { selected, applied }),
    selected.length < scenarios.length &&
      `Only these scenarios were chosen: ${selected.map(({ name }) => name).join(', ')}.`
  ]
  return warnings.filter(warning => warning !== false)
}

function describeNodeLoss(settings: ScenarioSettings): string {
  const awaitsFailover = settings.workload !== undefined && settings.faultMs === undefined
  const extension = awaitsFailover ? `, or up to ${seconds(failoverMs)} after that to await a failover` : ''
  return `A lost node returned ${seconds(nodeLossMs(settings))} after Kubernetes had noticed its loss (--for)${extension}. Its pods are replaced only after five minutes.`
}
