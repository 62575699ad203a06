// Builds the steps of the scenarios that only a data workload can judge. Each makes the application choose a new
// primary.

import { replicasOf } from './application.js'
import {
  awaitRecovery,
  awaitRejoin,
  dataWorkloads,
  hasReplicas,
  heal,
  holdFault,
  nameOf,
  namespaceOf,
  podTargetOf,
  powerLoss,
  type StepContext,
  seconds,
  selectorOf
} from './steps.js'

/** The replicas fall behind, but most systems do not notice yet that they are cut off. */
const lag = { wait: '3s' }
/** This outlasts the usual leases: 15 s in client-go, and 30 s in Patroni. */
const apiOutageMs = 40_000
export const primariesMax = 5

interface PodSelection {
  readonly of: string
  readonly fields: object
}

/** If no Service leads to the primary, it can be any pod that holds data. */
export function possiblePrimaries(context: Pick<StepContext, 'workloads' | 'primaryServices'>): PodSelection[] {
  const pods = dataWorkloads(context).flatMap((workload): PodSelection[] =>
    workload.kind === 'Pod'
      ? [{ of: nameOf(workload), fields: namespaceOf(workload) }]
      : Array.from({ length: replicasOf(workload) }, (_, index) => ({
          of: 'pods',
          fields: { ...namespaceOf(workload), selector: selectorOf(workload), index }
        }))
  )
  const services = context.primaryServices.map(service => ({ of: nameOf(service), fields: namespaceOf(service) }))
  return services.length > 0 ? services : pods
}

const forEachPrimary = (context: StepContext, steps: (primary: PodSelection, turn: number) => object[]): object[] =>
  (context.workload === undefined ? [] : possiblePrimaries(context).slice(0, primariesMax)).flatMap(
    (primary, index) => [...steps(primary, index + 1), ...awaitRejoin(context)]
  )

/** Each side keeps its clients and the API, so both can accept writes. */
export const splitNodes = (context: StepContext): object[] =>
  (context.workload === undefined || context.nodes.length < 2 ? [] : context.nodes).flatMap(node => {
    const [others, id] = [context.nodes.filter(other => other !== node).join(','), `split-${node}`]
    return [
      { fault: { action: 'partition', targets: [node, others], id } },
      ...holdFault(context),
      heal(id),
      ...awaitRejoin(context)
    ]
  })

export function lagThenKillPrimary(context: StepContext): object[] {
  const peers = dataWorkloads(context)
  if (!hasReplicas(context)) return []
  return forEachPrimary(context, ({ of, fields }, turn) => {
    const partitions = peers.map((peer, index) => ({
      action: 'partition',
      targets: [{ podOf: of, ...fields }, podTargetOf(peer)],
      id: `lag-${turn}-${index + 1}`
    }))
    const death = { ...powerLoss, targets: [{ nodeOf: of, ...fields }], id: `death-${turn}` }
    return [
      ...partitions.map(fault => ({ fault })),
      lag,
      { fault: death },
      ...partitions.map(({ id }) => heal(id)),
      ...holdFault(context),
      heal(death.id),
      { wait: { get: 'nodes', condition: 'Ready' } }
    ]
  })
}

export const pausePrimary = (context: StepContext): object[] =>
  forEachPrimary(context, ({ of, fields }, turn) => [
    { fault: { action: 'pause', targets: [{ podOf: of, ...fields }], id: `pause-${turn}` } },
    ...holdFault(context),
    heal(`pause-${turn}`)
  ])

export function stopApi(context: StepContext): object[] {
  if (context.workload === undefined) return []
  const duration = seconds(context.faultMs ?? apiOutageMs)
  return [
    { fault: { action: 'kill', targets: ['apiserver'], for: duration } },
    { wait: duration },
    ...awaitRecovery(context)
  ]
}
