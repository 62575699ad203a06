// A client that creates CRDs whose objects controllers cannot list, because the CRD is deleted a moment later or its
// conversion webhook is not running. The CRDs of the simulated users live for many seconds, so they never cause this.
//
// At the end it creates an object whose owner does not exist. Users seldom delete an owner late in a run, so a stalled
// garbage collector could otherwise go unnoticed.

import { type ApiClient, isAlreadyExists, type Resource, resources } from '../../../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import type { RunControl } from '../store/client.js'
import { policyResources } from './crds-quotas-and-roles.js'

const group = 'unreadable.kabuki.dev'
const pauseMsMax = 1_000
/**
 * Controllers discover a new kind 100 ms after its CRD is created, and list it a few milliseconds later. The deletion
 * races with that.
 */
const crdLifetimeMs = { min: 80, max: 110 }
const unconvertibleShare = 0.04
const retryMs = 200

export function* runUnlistableCrdClient(
  client: ApiClient,
  namespace: string,
  random: Random,
  control: RunControl
): Flow<void> {
  for (let number = 0; !control.stopping; number++) {
    const resource = { group, version: 'v1', kind: `Spark${number}`, plural: `sparks${number}`, namespaced: true }
    const isUnconvertible = random() < unconvertibleShare
    const definition = definitionOf(resource, isUnconvertible)
    yield* client.create(policyResources.definitions, definition)
    yield* sleep('monotonic', crdLifetimeMs.min + random() * (crdLifetimeMs.max - crdLifetimeMs.min))
    if (isUnconvertible)
      yield* client.create(resource, { metadata: { namespace, name: 'spark', finalizers: [`${group}/held`] } })
    else yield* client.delete(policyResources.definitions, definition.metadata)
    yield* sleep('monotonic', random() * pauseMsMax)
  }
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'nobody', uid: 'of-nobody' }]
  for (;;) {
    const created = yield* client.create(resources.secrets, {
      metadata: { namespace, name: 'garbage', ownerReferences }
    })
    if (created.ok || isAlreadyExists(created)) return
    yield* sleep('monotonic', retryMs)
  }
}

/**
 * If `isUnconvertible` is set, objects are stored as v1 while controllers prefer v2, and the conversion webhook does
 * not exist.
 */
function definitionOf({ kind, plural }: Resource, isUnconvertible: boolean) {
  const schema = { openAPIV3Schema: { type: 'object' } }
  const versions = (isUnconvertible ? ['v1', 'v2'] : ['v1']).map(name => ({
    name,
    served: true,
    storage: name === 'v1',
    schema
  }))
  const webhook = {
    conversionReviewVersions: ['v1'],
    clientConfig: { service: { namespace: 'default', name: 'nobody' } }
  }
  const conversion = isUnconvertible ? { strategy: 'Webhook', webhook } : { strategy: 'None' }
  return {
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { plural, kind }, versions, conversion }
  }
}
