// The Priority plugin sets a pod's priority and preemption policy from its PriorityClass.

import type { Flow } from '../../../../runtime/actor/index.js'
import {
  defaultPreemptionPolicy,
  type Pod,
  type PriorityClass,
  priorityClassKind,
  systemPriorityClasses
} from '../../../kinds/index.js'
import { entriesOf, findEntry, memoizePerEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { admissionForbidden, podForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'

const group = 'scheduling.k8s.io'

type PriorityClassFields = Pick<PriorityClass, 'metadata' | 'value' | 'preemptionPolicy'>

export const priority: AdmissionPlugin = {
  name: 'Priority',
  handles: [
    { operations: ['CREATE', 'UPDATE'], group: '', resources: ['pods'] },
    { operations: ['CREATE', 'UPDATE', 'DELETE'], group, resources: ['priorityclasses'] }
  ],
  admit(reader, { call, object, old }) {
    if (call.target.resource !== 'pods' || object === undefined) return undefined
    if (old !== undefined) return preservePriority(object as Pod, old as Pod)
    const { priorityClassName = '' } = (object as Pod).spec
    if (priorityClassName !== '') return resolve(reader, object as Pod, priorityClassName)
    return applyClass(object as Pod, defaultClass(reader))
  },
  validate(reader, admission) {
    if (admission.call.target.resource === 'priorityclasses') checkClass(reader, admission)
  }
}

/** Preserves the values set at creation if an update omits them, so that the same manifest can be sent again. */
function preservePriority({ spec }: Pod, { spec: before }: Pod): void {
  if (before.priority !== undefined) spec.priority ??= before.priority
  if (before.preemptionPolicy !== undefined) spec.preemptionPolicy ??= before.preemptionPolicy
}

function* resolve(reader: CacheReader, pod: Pod, name: string): Flow<void> {
  const system = systemPriorityClasses.find(({ metadata }) => metadata.name === name)
  const entry = system === undefined ? yield* findEntry(reader, priorityClassKind, name) : undefined
  const priorityClass = system ?? (entry && readClass(entry))
  if (priorityClass === undefined) throw podForbidden(pod, `no PriorityClass with name ${name} was found`)
  applyClass(pod, priorityClass)
}

/** Each class is decoded once instead of once per pod. */
const readClass = memoizePerEntry(entry => entry.object() as PriorityClass)

/** If there are briefly several defaults, the one with the lowest value wins. */
function defaultClass(reader: CacheReader): PriorityClassFields | undefined {
  const defaults = entriesOf(reader, priorityClassKind)
    .map(readClass)
    .filter(({ globalDefault }) => globalDefault === true)
  return defaults.sort((a, b) => a.value - b.value)[0]
}

const mismatch = (description: string, specified: unknown, computed: unknown): string =>
  `the ${description} (${specified}) must not be provided in pod spec; priority admission controller computed ${computed} from the given PriorityClass name`

function applyClass(pod: Pod, priorityClass: PriorityClassFields | undefined): void {
  const { spec } = pod
  const { value = 0, preemptionPolicy: policy = defaultPreemptionPolicy } = priorityClass ?? {}
  if (priorityClass?.metadata.name !== undefined) spec.priorityClassName = priorityClass.metadata.name
  if (spec.priority !== undefined && spec.priority !== value) {
    throw podForbidden(pod, mismatch('integer value of priority', spec.priority, value))
  }
  if (spec.preemptionPolicy !== undefined && spec.preemptionPolicy !== policy) {
    throw podForbidden(pod, mismatch('string value of PreemptionPolicy', spec.preemptionPolicy, policy))
  }
  spec.priority = value
  spec.preemptionPolicy = policy
}

/** Rejects the deletion of a system class, and a second default class. */
function checkClass(reader: CacheReader, admission: Admission): void {
  const { operation, call, object } = admission
  if (operation === 'DELETE') {
    if (!systemPriorityClasses.some(({ metadata }) => metadata.name === call.target.name)) return
    throw admissionForbidden(admission, 'this is a system priority class and cannot be deleted')
  }
  const { metadata, globalDefault } = object as PriorityClass
  const other = globalDefault === true ? defaultClass(reader)?.metadata.name : undefined
  if (other === undefined || (operation === 'UPDATE' && other === metadata.name)) return
  throw admissionForbidden(admission, `PriorityClass ${other} is already marked as default. Only one default can exist`)
}
