// Keeps a workload's findings independent of unrelated workloads, as far as they follow from where its pods run.
//
// The scheduler places each workload as if it ran alone, so every start of the application gives the same placement.
// A few nodes then hold a pod of every workload, and losing those hits them all.

import type { Pod, Service } from '../../../kubernetes/kinds/index.js'
import { isSelectedBy, objectName, workloadName } from '../diagnosis/index.js'
import { type Application, labelsOf, type ScenarioSettings, type Workload } from './application.js'

type Placement = NonNullable<Application['placement']>

/** The pods behind a Service that selects several workloads. */
export interface PodGroup {
  readonly namespace: string
  readonly selector: string
}

type Related = Pick<Application, 'workloads' | 'services'>

/** Real programs share a machine's cores and call each other, so they keep the usual scheduler. */
export const hasFixedPlacement = ({ runtime }: Pick<ScenarioSettings, 'runtime'>): boolean => runtime !== 'runc'

export function placementOf(pods: readonly Pod[], settings: ScenarioSettings): Placement | undefined {
  if (!hasFixedPlacement(settings)) return undefined
  const placement = new Map<string, string[]>()
  for (const pod of pods) if (pod.spec.nodeName) placement.getOrInsert(workloadName(pod), []).push(pod.spec.nodeName)
  return placement
}

export const selectedBy = (service: Service, workloads: readonly Workload[]): Workload[] =>
  workloads.filter(workload => isSelectedBy(service, workload.metadata.namespace, labelsOf(workload)))

/** Workloads behind the same Service are a family, because they may be each other's replicas. */
export function familiesOf({ workloads, services }: Related): Workload[][] {
  let families = workloads.map(workload => [workload])
  for (const service of services) {
    const selected = selectedBy(service, workloads)
    if (selected.length < 2) continue
    const joined = families.filter(family => family.some(workload => selected.includes(workload)))
    families = [...families.filter(family => !joined.includes(family)), joined.flat()]
  }
  return families
}

export const podGroupsOf = ({ workloads, services }: Related): PodGroup[] =>
  services
    .filter(service => selectedBy(service, workloads).length > 1)
    .map(({ metadata, spec }) => ({
      namespace: metadata.namespace ?? 'default',
      selector: Object.entries(spec.selector ?? {})
        .map(pair => pair.join('='))
        .join(',')
    }))

/** Returns the `schedulerConfiguration` of a cluster. It ignores the load of the nodes, which other workloads make. */
export function schedulerConfigurationOf(groups: readonly PodGroup[]): object {
  const disabled = ['NodeResourcesFit', 'NodeResourcesBalancedAllocation', 'ImageLocality'].map(name => ({ name }))
  const profile = {
    plugins: { multiPoint: { enabled: [{ name: 'FirstFit' }] }, score: { disabled } },
    ...(groups.length > 0 && { pluginConfig: [{ name: 'FirstFit', args: { groups } }] })
  }
  return { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', profiles: [profile] }
}

/** Returns those of `nodes` that run pods of the workloads, or all if that is unknown. */
export function nodesOf(
  workloads: readonly Workload[],
  placement: Placement | undefined,
  nodes: readonly string[]
): string[] {
  const own = workloads.flatMap(workload => placement?.get(objectName(workload)) ?? nodes)
  return nodes.filter(node => own.includes(node))
}

/**
 * Returns the nodes whose loss hits every workload. A workload's replicas are alike, so the first of its nodes is
 * enough. The workloads of a family may swap their nodes, depending on which starts first.
 */
export function nodesThatHitAll(
  application: Related & Pick<Application, 'placement'>,
  nodes: readonly string[]
): string[] {
  const { placement } = application
  if (placement === undefined) return [...nodes]
  const needed = familiesOf(application).flatMap(family => {
    const own = nodesOf(family, placement, nodes)
    return family.length === 1 ? own.slice(0, 1) : own
  })
  return nodes.filter(node => needed.includes(node))
}
