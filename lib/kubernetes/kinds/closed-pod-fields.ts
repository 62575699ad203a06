// Closed pod fields: what of a pod is dropped, wherever it is described, while its gate is closed and no schema can say so: a volume that is an
// image goes with its mounts, and of restart policies those that only containers with rules of their own have (pkg/api/pod/util.go).

import { getOwn } from '../../runtime/std/index.js'
import type { Gates } from '../gates/index.js'
import type { ApiObject } from '../object/index.js'
import type { PodSpec } from './core/pod-spec.js'

/** Where each kind describes its pods. */
const places: Readonly<Record<string, readonly string[]>> = {
  CronJob: ['spec', 'jobTemplate', 'spec', 'template', 'spec'],
  DaemonSet: ['spec', 'template', 'spec'],
  Deployment: ['spec', 'template', 'spec'],
  Job: ['spec', 'template', 'spec'],
  Pod: ['spec'],
  PodTemplate: ['template', 'spec'],
  ReplicaSet: ['spec', 'template', 'spec'],
  ReplicationController: ['spec', 'template', 'spec'],
  StatefulSet: ['spec', 'template', 'spec']
}

/** What drops them of the objects of a kind; undefined if it describes no pods. */
export function closedPodFields(kind: string, gates: Gates): ((object: ApiObject) => void) | undefined {
  const place = getOwn(places, kind)
  if (place === undefined) return undefined
  const hasImages = gates.has('ImageVolume')
  const hasRules = gates.has('ContainerRestartRules')
  return object => {
    let at: unknown = object
    for (const name of place) at = (at as Readonly<Record<string, unknown>> | undefined)?.[name]
    if (at === undefined) return
    if (!hasImages) dropImages(at as PodSpec)
    if (!hasRules) dropPolicies(at as PodSpec)
  }
}

function dropImages(spec: PodSpec): void {
  const images = new Set(spec.volumes?.filter(({ image }) => image !== undefined).map(({ name }) => name))
  if (images.size === 0) return
  spec.volumes = (spec.volumes ?? []).filter(({ name }) => !images.has(name))
  if (spec.volumes.length === 0) delete spec.volumes
  for (const container of [...(spec.containers ?? []), ...(spec.initContainers ?? []), ...(spec.ephemeralContainers ?? [])]) {
    if (container.volumeMounts === undefined) continue
    container.volumeMounts = container.volumeMounts.filter(({ name }) => !images.has(name))
    if (container.volumeMounts.length === 0) delete container.volumeMounts
  }
}

function dropPolicies({ containers = [], initContainers = [] }: PodSpec): void {
  for (const container of containers) if (container.restartPolicy !== undefined) delete container.restartPolicy
  for (const container of initContainers) {
    if (container.restartPolicy !== undefined && container.restartPolicy !== 'Always') delete container.restartPolicy
  }
}
