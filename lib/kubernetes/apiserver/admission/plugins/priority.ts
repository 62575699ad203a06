// The Priority plugin sets a pod's priority and preemption policy from its PriorityClass.

import type { Flow } from '../../../../runtime/actor/index.js'
import { defaultPreemptionPolicy, type Pod, type PriorityClass, priorityClassKind, systemPriorityClasses } from '../../../kinds/index.js'
import { entriesOf, findEntry, oncePerEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Admission, Plugin } from '../plugin.js'
import { refusal, refusedPod } from '../refusal.js'

const group = 'scheduling.k8s.io'

type Class = Pick<PriorityClass, 'metadata' | 'value' | 'preemptionPolicy'>

export const priority: Plugin = {
  name: 'Priority',
  handles: [
    { operations: ['CREATE', 'UPDATE'], group: '', resources: ['pods'] },
    { operations: ['CREATE', 'UPDATE', 'DELETE'], group, resources: ['priorityclasses'] }
  ],
  admit(reader, { call, object, old }) {
    if (call.target.resource !== 'pods' || object === undefined) return undefined
    if (old !== undefined) return keep(object as Pod, old as Pod)
    const { priorityClassName = '' } = (object as Pod).spec
    if (priorityClassName !== '') return resolve(reader, object as Pod, priorityClassName)
    return fillIn(object as Pod, defaultClass(reader))
  },
  validate(reader, admission) {
    if (admission.call.target.resource === 'priorityclasses') checkClass(reader, admission)
  }
}

/** Preserves the values set at creation if an update omits them, so that the same manifest can be sent again. */
function keep({ spec }: Pod, { spec: before }: Pod): void {
  if (before.priority !== undefined) spec.priority ??= before.priority
  if (before.preemptionPolicy !== undefined) spec.preemptionPolicy ??= before.preemptionPolicy
}

function* resolve(reader: CacheReader, pod: Pod, name: string): Flow<void> {
  const system = systemPriorityClasses.find(({ metadata }) => metadata.name === name)
  const entry = system === undefined ? yield* findEntry(reader, priorityClassKind, name) : undefined
  const found = system ?? (entry && readClass(entry))
  if (found === undefined) throw refusedPod(pod, `no PriorityClass with name ${name} was found`)
  fillIn(pod, found)
}

/** Each class is decoded once instead of once per pod. */
const readClass = oncePerEntry(entry => entry.object() as PriorityClass)

/** If there are briefly several defaults, the one with the lowest value wins. */
function defaultClass(reader: CacheReader): Class | undefined {
  const marked = entriesOf(reader, priorityClassKind)
    .map(readClass)
    .filter(({ globalDefault }) => globalDefault === true)
  return marked.sort((a, b) => a.value - b.value)[0]
}

const mismatch = (what: string, given: unknown, computed: unknown): string =>
  `the ${what} (${given}) must not be provided in pod spec; priority admission controller computed ${computed} from the given PriorityClass name`

function fillIn(pod: Pod, found: Class | undefined): void {
  const { spec } = pod
  const { value = 0, preemptionPolicy: policy = defaultPreemptionPolicy } = found ?? {}
  if (found?.metadata.name !== undefined) spec.priorityClassName = found.metadata.name
  if (spec.priority !== undefined && spec.priority !== value) {
    throw refusedPod(pod, mismatch('integer value of priority', spec.priority, value))
  }
  if (spec.preemptionPolicy !== undefined && spec.preemptionPolicy !== policy) {
    throw refusedPod(pod, mismatch('string value of PreemptionPolicy', spec.preemptionPolicy, policy))
  }
  spec.priority = value
  spec.preemptionPolicy = policy
}

/** Rejects the deletion of a system class, and a second default class. */
function checkClass(reader: CacheReader, admission: Admission): void {
  const { operation, call, object } = admission
  if (operation === 'DELETE') {
    if (!systemPriorityClasses.some(({ metadata }) => metadata.name === call.target.name)) return
    throw refusal(admission, 'this is a system priority class and cannot be deleted')
  }
  const { metadata, globalDefault } = object as PriorityClass
  const other = globalDefault === true ? defaultClass(reader)?.metadata.name : undefined
  if (other === undefined || (operation === 'UPDATE' && other === metadata.name)) return
  throw refusal(admission, `PriorityClass ${other} is already marked as default. Only one default can exist`)
}
