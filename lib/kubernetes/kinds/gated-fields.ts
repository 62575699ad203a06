// Drops the fields of a disabled feature gate from a write, unless the stored object already uses that feature
// (upstream's `dropDisabledFields`). An object that was written while a gate was enabled can therefore still be updated
// after the gate is disabled.
//
// The table of gates lists most of these fields. Three gates need special handling (pkg/api/pod/util.go). An image
// volume is dropped together with its mounts, a lifecycle that has only a stop signal is dropped entirely, and only
// some values of a container's restart policy are gated.

import { type GateName, type Gates, gatedFields } from '../gates/index.js'
import { type ApiObject, type Schemas, schemaIndexer, visitMarked } from '../object/index.js'
import type { Container, PodSpec } from './core/pod-spec.js'
import type { Kind } from './kind.js'

const gatedIn = schemaIndexer((_, declaration) => gatedFields.get(declaration))

/** Modifies `object` in place. Returns the gates to validate it with, which are the enabled gates plus those that `old` uses. */
export function dropGatedFields(
  schemas: Schemas,
  open: Gates,
  kind: Kind,
  object: ApiObject,
  old?: ApiObject,
  onDrop?: (gate: string) => void
): Gates {
  const index = kind.schema === undefined ? gatedIn(schemas, kind.schemaName) : undefined
  if (index === undefined) return open
  const closedIn = (one: ApiObject): string[] => {
    const used: string[] = podGatesOf(podSpecOf(kind, one))
    visitMarked(one, index, gate => used.push(gate))
    return used.filter(gate => !open.has(gate as GateName))
  }
  if (closedIn(object).length === 0) return open
  const kept = new Set([...open, ...(old === undefined ? [] : closedIn(old))])
  for (const gate of closedIn(object)) if (!kept.has(gate)) onDrop?.(gate)
  const spec = podSpecOf(kind, object)
  if (spec !== undefined && !kept.has('ContainerStopSignals')) dropSignals(spec)
  visitMarked(object, index, (gate, holder, name) => kept.has(gate) || delete holder[name])
  if (spec !== undefined && !kept.has('ImageVolume')) dropImages(spec)
  if (spec !== undefined && !kept.has('ContainerRestartRules')) for (const container of withOwnPolicy(spec)) delete container.restartPolicy
  return kept as Gates
}

/** The path of the pod spec in each kind that has one. */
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

const podSpecOf = ({ kind }: Kind, object: ApiObject): PodSpec | undefined =>
  places[kind]?.reduce<unknown>((part, name) => (part as Record<string, unknown> | undefined)?.[name], object) as PodSpec | undefined

function podGatesOf(spec: PodSpec | undefined): GateName[] {
  const used: GateName[] = []
  if (spec?.volumes?.some(({ image }) => image !== undefined)) used.push('ImageVolume')
  if (spec !== undefined && withOwnPolicy(spec).length > 0) used.push('ContainerRestartRules')
  return used
}

const containersOf = (spec: PodSpec): Container[] => [
  ...(spec.containers ?? []),
  ...(spec.initContainers ?? []),
  ...(spec.ephemeralContainers ?? [])
]

function dropSignals(spec: PodSpec): void {
  for (const container of containersOf(spec)) if (Object.keys(container.lifecycle ?? {}).join() === 'stopSignal') delete container.lifecycle
}

function dropImages(spec: PodSpec): void {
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
const withOwnPolicy = ({ containers = [], initContainers = [] }: PodSpec): Container[] => [
  ...containers.filter(({ restartPolicy }) => restartPolicy !== undefined),
  ...initContainers.filter(({ restartPolicy = 'Always' }) => restartPolicy !== 'Always')
]
