// The RuntimeClass plugin copies the overhead and scheduling constraints of a RuntimeClass into its pods.

import type { Flow } from '../../../../runtime/actor/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { type Pod, type RuntimeClass, runtimeClassKind } from '../../../kinds/index.js'
import { field, sameQuantities, semanticEqual } from '../../../object/index.js'
import { findEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Plugin } from '../plugin.js'
import { refusedPod } from '../refusal.js'

export const runtimeClass: Plugin = {
  name: 'RuntimeClass',
  handles: [{ operations: ['CREATE'], group: '', resources: ['pods'] }],
  admit(reader, { object }) {
    const pod = object as Pod
    return pod.spec.runtimeClassName ? fillIn(reader, pod) : undefined
  },
  // Check again after webhooks, which may have changed the class or the overhead.
  validate(reader, { object }) {
    const pod = object as Pod
    if (pod.spec.runtimeClassName) return checkOverhead(reader, pod)
    if (pod.spec.overhead !== undefined) throw refusedPod(pod, overheadAlone)
  }
}

const overheadAlone = 'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead'
const overheadOther = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"

function* classOf(reader: CacheReader, pod: Pod): Flow<RuntimeClass> {
  const { runtimeClassName: name = '' } = pod.spec
  const found = yield* findEntry(reader, runtimeClassKind, name)
  if (found === undefined) throw refusedPod(pod, `pod rejected: RuntimeClass ${field.quote(name)} not found`)
  return found.object() as RuntimeClass
}

function* checkOverhead(reader: CacheReader, pod: Pod): Flow<void> {
  const { overhead } = yield* classOf(reader, pod)
  if (!sameQuantities(pod.spec.overhead, overhead?.podFixed)) throw refusedPod(pod, overhead === undefined ? overheadAlone : overheadOther)
}

function* fillIn(reader: CacheReader, pod: Pod): Flow<void> {
  const { overhead, scheduling } = yield* classOf(reader, pod)
  const { spec } = pod
  if (spec.overhead !== undefined && overhead !== undefined && !sameQuantities(spec.overhead, overhead.podFixed)) {
    throw refusedPod(pod, overheadOther)
  }
  if (overhead?.podFixed !== undefined) spec.overhead = overhead.podFixed
  for (const [key, value] of Object.entries(scheduling?.nodeSelector ?? {})) {
    const own = getOwn(spec.nodeSelector, key)
    if (own !== undefined && own !== value) {
      const why = `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${own}`
      throw refusedPod(pod, why)
    }
    spec.nodeSelector = { ...spec.nodeSelector, [key]: value }
  }
  const given = spec.tolerations ?? []
  const added = (scheduling?.tolerations ?? []).filter(one => !given.some(other => semanticEqual(one, other)))
  if (added.length > 0) spec.tolerations = [...given, ...added]
}
