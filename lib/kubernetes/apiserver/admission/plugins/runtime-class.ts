// The RuntimeClass plugin copies the overhead and scheduling constraints of a RuntimeClass into its pods.

import type { Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { type Pod, type RuntimeClass, runtimeClassKind } from '../../../kinds/index.js'
import { field, sameQuantities, semanticEqual } from '../../../object/index.js'
import { findEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { podForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin } from '../plugin.js'

export const runtimeClass: AdmissionPlugin = {
  name: 'RuntimeClass',
  handles: [{ operations: ['CREATE'], group: '', resources: ['pods'] }],
  admit(reader, { object }) {
    const pod = object as Pod
    return pod.spec.runtimeClassName ? applyRuntimeClass(reader, pod) : undefined
  },
  // Check again after webhooks, which may have changed the class or the overhead.
  validate(reader, { object }) {
    const pod = object as Pod
    if (pod.spec.runtimeClassName) return checkOverhead(reader, pod)
    if (pod.spec.overhead !== undefined) throw podForbidden(pod, unexpectedOverheadMessage)
  }
}

const unexpectedOverheadMessage = 'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead'
const overheadMismatchMessage = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"

function* classOf(reader: CacheReader, pod: Pod): Flow<RuntimeClass> {
  const { runtimeClassName: name = '' } = pod.spec
  const entry = yield* findEntry(reader, runtimeClassKind, name)
  if (entry === undefined) throw podForbidden(pod, `pod rejected: RuntimeClass ${field.quote(name)} not found`)
  return entry.object() as RuntimeClass
}

function* checkOverhead(reader: CacheReader, pod: Pod): Flow<void> {
  const { overhead } = yield* classOf(reader, pod)
  if (!sameQuantities(pod.spec.overhead, overhead?.podFixed))
    throw podForbidden(pod, overhead === undefined ? unexpectedOverheadMessage : overheadMismatchMessage)
}

function* applyRuntimeClass(reader: CacheReader, pod: Pod): Flow<void> {
  const { overhead, scheduling } = yield* classOf(reader, pod)
  const { spec } = pod
  if (spec.overhead !== undefined && overhead !== undefined && !sameQuantities(spec.overhead, overhead.podFixed)) {
    throw podForbidden(pod, overheadMismatchMessage)
  }
  if (overhead?.podFixed !== undefined) spec.overhead = overhead.podFixed
  for (const [key, value] of Object.entries(scheduling?.nodeSelector ?? {})) {
    const podValue = getOwn(spec.nodeSelector, key)
    if (podValue !== undefined && podValue !== value) {
      const reason = `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${podValue}`
      throw podForbidden(pod, reason)
    }
    spec.nodeSelector = { ...spec.nodeSelector, [key]: value }
  }
  const existing = spec.tolerations ?? []
  const added = (scheduling?.tolerations ?? []).filter(
    toleration => !existing.some(other => semanticEqual(toleration, other))
  )
  if (added.length > 0) spec.tolerations = [...existing, ...added]
}
