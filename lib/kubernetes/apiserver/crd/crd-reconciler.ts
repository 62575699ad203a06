// Accepts the requested names of a CustomResourceDefinition once no other CRD uses them.
//
// Every apiserver runs this reconciler through loopback requests. If another apiserver has already made a write, the
// duplicate is rejected or is a no-op.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { type CustomResourceDefinition, updateAcceptedNames, updateApprovalCondition } from '../../kinds/index.js'
import { formatTime } from '../../object/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { awaitFreshCache } from '../storage/cache-lookup.js'
import { freshTimeoutMs } from '../storage/watch-cache/reflector.js'
import { type CrdReader, type CrdSummary, cachedCrd, crdStatusPath } from './crd-registry.js'

const initialBackoffMs = 20
const backoffMsMax = 1000

export class CrdReconciler {
  readonly #reader: CrdReader
  readonly #send: LoopbackClient
  readonly #runningUids = new Set<string>()

  constructor(reader: CrdReader, send: LoopbackClient) {
    this.#reader = reader
    this.#send = send
  }

  /** Call this whenever a CRD changes. */
  sync(): void {
    for (const definition of this.#reader.definitions.all) {
      const { uid, isTerminating, hasUnacceptedNames } = definition
      if (isTerminating || !hasUnacceptedNames || this.#runningUids.has(uid)) continue
      this.#runningUids.add(uid)
      this.#reader.ctx.run(this.#reconcileNames(definition))
    }
  }

  *#reconcileNames({ name, uid }: CrdSummary): Flow<void> {
    try {
      for (let attempt = 0; !(yield* this.#writeStatus(name)); attempt++)
        yield* sleep('monotonic', Math.min(backoffMsMax, initialBackoffMs * 4 ** attempt))
    } finally {
      this.#runningUids.delete(uid)
    }
  }

  /** Returns whether the status is up to date. The patch fails if the CRD has changed since it was read. */
  *#writeStatus(name: string): Flow<boolean> {
    yield* awaitFreshCache(this.#reader)
    const definition = cachedCrd(this.#reader, name)
    if (definition === undefined) return true
    const status = computeCrdStatus(this.#reader, definition)
    if (status === definition.status) return true
    const { resourceVersion } = definition.metadata
    return (yield* this.#send('PATCH', crdStatusPath(name), { metadata: { resourceVersion }, status })) < 300
  }
}

/**
 * Returns the CRD's status with up-to-date accepted names and conditions. Returns the existing status object if nothing
 * changed.
 */
export function computeCrdStatus(
  { ctx, definitions }: CrdReader,
  definition: CustomResourceDefinition
): CustomResourceDefinition['status'] {
  const { name } = definition.metadata
  const others = [...definitions.all].filter(other => other.group === definition.spec.group && other.name !== name)
  const takenNames = others.map(({ acceptedNames }) => acceptedNames)
  const now = formatTime(ctx.clusterMs)
  return updateApprovalCondition(definition, updateAcceptedNames(definition, takenNames, now), now)
}

const pollIntervalMs = 2
const pollsMax = 2500

/**
 * Waits until all newly created CRDs have their conditions, so that a client can use a kind immediately after creating
 * its CRD. It gives up after `pollsMax` polls.
 */
export function* awaitCrdConditions({ ctx, definitions }: CrdReader): Flow<void> {
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  const waiting = [...definitions.all].filter(({ isNew }) => isNew)
  for (let polls = 0; polls < pollsMax && waiting.some(({ name }) => definitions.get(name)?.isNew === true); polls++) {
    yield* sleep('monotonic', pollIntervalMs)
  }
}
