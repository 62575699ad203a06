// Says what the standard scenarios leave untested for an application.

import { firstNames } from '../../../runtime/std/index.js'
import { isTransientHook } from '../../manifests/index.js'
import { type Application, imagesOf, objectsOf, type ScenarioSettings } from './application.js'
import { type Scenario, scenarios } from './catalogue.js'
import { possiblePrimaries, primariesMax } from './failover-steps.js'
import { nodeGraceSeconds } from './setup/cluster-plan.js'
import { canRollOut, dnsOutageMs, failoverMs, livenessMs, nameOf, nodeLossMs, seconds } from './steps.js'

const listedNamesMax = 4
const shortName = (image: string): string => image.replace(/^.*\/|@.*/g, '')

export function untestedWarnings(
  { manifests, workloads, probes, primaryServices }: Application,
  settings: ScenarioSettings,
  { selected, applied }: Readonly<Record<'selected' | 'applied', readonly Scenario[]>>,
  isSimulated: (image: string) => boolean
): string[] {
  const ran = (...names: string[]): boolean => applied.some(({ name }) => names.includes(name))
  const about = (names: readonly string[], text: (list: string) => string, namesMax = listedNamesMax): string | false =>
    names.length > 0 && text(firstNames(names, namesMax))
  const images = settings.runtime === 'runc' ? [] : imagesOf(workloads)
  const hasShortGrace = settings.host === 'threads' && ran('node-dies', 'partition')
  const returnedEarly = [
    ...(hasShortGrace && 1_000 * nodeGraceSeconds + nodeLossMs(settings) < livenessMs(workloads) ? ['Nodes'] : []),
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
      probes.flatMap(probe => ('call' in probe && 'protocol' in probe && probe.protocol === 'tcp' ? String(probe.call) : [])),
      list => `Calls to ${list} only opened a TCP connection, and checked no response.`
    ),
    settings.workload === undefined && settings.host === 'threads' && 'No data was checked. Add --workload.',
    ran('replica-lag', 'pod-pauses') &&
      possiblePrimaries({ workloads, primaryServices }).length > primariesMax &&
      `Only ${primariesMax} pods were tried as the primary. To choose the primary, write the scenarios out with --save and use podFrom in them.`,
    hasShortGrace && describeNodeLoss(settings),
    about(
      returnedEarly,
      list => `${list} returned before the slowest liveness probe could fail. Add --for ${seconds(livenessMs(workloads))}.`
    ),
    about(
      objectsOf(manifests)
        .filter(object => ['Job', 'CronJob'].includes(object.kind) && !isTransientHook({ object }))
        .map(nameOf),
      list => `These Jobs only had to start, and not to succeed: ${list}.`
    ),
    selected.length < scenarios.length &&
      about(
        selected.filter(scenario => !applied.includes(scenario)).map(({ name }) => name),
        list => `These scenarios did not apply: ${list}.`
      ),
    ran('rollout') &&
      about(
        workloads.filter(workload => !canRollOut(workload)).map(nameOf),
        list => `The rollout skipped these, because a changed template does not replace all their pods: ${list}.`
      ),
    selected.length < scenarios.length && 'Only the chosen scenarios ran.'
  ]
  return warnings.filter(warning => warning !== false)
}

function describeNodeLoss(settings: ScenarioSettings): string {
  const awaitsFailover = settings.workload !== undefined && settings.faultMs === undefined
  const extension = awaitsFailover ? `, or up to ${seconds(failoverMs)} after that to await a failover` : ''
  return `A lost node was noticed after ${nodeGraceSeconds}s and returned ${seconds(nodeLossMs(settings))} later (--for)${extension}. By default, Kubernetes notices it after 50s, and replaces its pods five minutes later.`
}
