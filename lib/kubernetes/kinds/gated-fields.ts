// Drops the fields of a disabled feature gate from a write, unless the stored object already uses that feature
// (upstream's `dropDisabledFields`). An object that was written while a gate was enabled can therefore still be updated
// after the gate is disabled.
//
// The table of gates lists most of these fields. Three gates need special handling (pkg/api/pod/util.go). An image
// volume is dropped together with its mounts, a lifecycle that has only a stop signal is dropped entirely, and only
// some values of a container's restart policy are gated.

import { type GateName, type Gates, gatedFields } from '../feature-gates/index.js'
import { type ApiObject, type Schemas, schemaIndexer, visitMarked } from '../object/index.js'
import type { Container, PodSpec } from './core/pod-spec-interfaces.js'
import type { Kind } from './kind.js'

const gatedFieldIndexOf = schemaIndexer((_, declaration) => gatedFields.get(declaration))

/**
 * Modifies `object` in place. Returns the gates to validate it with, which are the enabled gates plus those that `old`
 * uses.
 */
export function dropGatedFields(
  schemas: Schemas,
  enabled: Gates,
  kind: Kind,
  object: ApiObject,
  old?: ApiObject,
  onDrop?: (gate: string) => void
): Gates {
  const index = kind.schema === undefined ? gatedFieldIndexOf(schemas, kind.schemaName) : undefined
  if (index === undefined) return enabled
  const disabledGatesUsedBy = (candidate: ApiObject): string[] => {
    const used: string[] = podGatesOf(podSpecOf(kind, candidate))
    visitMarked(candidate, index, gate => used.push(gate))
    return used.filter(gate => !enabled.has(gate as GateName))
  }
  if (disabledGatesUsedBy(object).length === 0) return enabled
  const effective = new Set([...enabled, ...(old === undefined ? [] : disabledGatesUsedBy(old))])
  for (const gate of disabledGatesUsedBy(object)) if (!effective.has(gate)) onDrop?.(gate)
  const spec = podSpecOf(kind, object)
  if (spec !== undefined && !effective.has('ContainerStopSignals')) dropStopSignals(spec)
  visitMarked(object, index, (gate, holder, name) => effective.has(gate) || delete holder[name])
  if (spec !== undefined && !effective.has('ImageVolume')) dropImageVolumes(spec)
  if (spec !== undefined && !effective.has('ContainerRestartRules'))
    for (const container of containersWithGatedRestartPolicy(spec)) delete container.restartPolicy
  return effective as Gates
}

/** The path of the pod spec in each kind that has one. */
const podSpecPaths: Readonly<Record<string, readonly string[]>> = {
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

const podSpecOf = ({ kind }: Kind, object: ApiObject): PodSpec | undefined =>
  podSpecPaths[kind]?.reduce<unknown>(
    (parent, name) => (parent as Record<string, unknown> | undefined)?.[name],
    object
  ) as PodSpec | undefined

function podGatesOf(spec: PodSpec | undefined): GateName[] {
  const used: GateName[] = []
  if (spec?.volumes?.some(({ image }) => image !== undefined)) used.push('ImageVolume')
  if (spec !== undefined && containersWithGatedRestartPolicy(spec).length > 0) used.push('ContainerRestartRules')
  return used
}

const containersOf = (spec: PodSpec): Container[] => [
  ...(spec.containers ?? []),
  ...(spec.initContainers ?? []),
  ...(spec.ephemeralContainers ?? [])
]

function dropStopSignals(spec: PodSpec): void {
  for (const container of containersOf(spec))
    if (Object.keys(container.lifecycle ?? {}).join() === 'stopSignal') delete container.lifecycle
}

function dropImageVolumes(spec: PodSpec): void {
  const images = new Set(spec.volumes?.filter(({ image }) => image !== undefined).map(({ name }) => name))
  if (images.size === 0) return
  spec.volumes = (spec.volumes ?? []).filter(({ name }) => !images.has(name))
  if (spec.volumes.length === 0) delete spec.volumes
  for (const container of containersOf(spec)) {
    if (container.volumeMounts === undefined) continue
    container.volumeMounts = container.volumeMounts.filter(({ name }) => !images.has(name))
    if (container.volumeMounts.length === 0) delete container.volumeMounts
  }
}

/** A sidecar's restart policy needs no gate. */
const containersWithGatedRestartPolicy = ({ containers = [], initContainers = [] }: PodSpec): Container[] => [
  ...containers.filter(({ restartPolicy }) => restartPolicy !== undefined),
  ...initContainers.filter(({ restartPolicy = 'Always' }) => restartPolicy !== 'Always')
]
