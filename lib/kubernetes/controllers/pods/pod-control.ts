// `PodControl` creates and deletes a workload's pods in batches of concurrent requests, and records an event on the
// owner for each pod.
//
// Creation uses a slow start, like upstream's slowStartBatch. Batches double in size, and each is sent only
// if the previous one succeeded.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiError, type EventRecorder, isNamespaceTerminating, resources } from '../../client/index.js'
import type { Pod, PodTemplateSpec } from '../../kinds/index.js'
import { type ApiObject, controllerReference, type ObjectMeta, objectKey } from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'
import type { Failure, Why } from '../reasons.js'
import type { PodExpectations } from './pod-expectations.js'

export interface PodControlFailure extends Failure {
  readonly reason: 'FailedCreate' | 'FailedDelete'
}

/** The number of pods that were created or deleted, and the first failure, if any. */
export interface PodControlResult {
  readonly count: number
  readonly failure?: PodControlFailure
}

export interface NewPod {
  readonly metadata: ObjectMeta
  readonly spec: Pod['spec']
}

export class PodControl {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #expectations: PodExpectations

  constructor(scope: ControllerScope, recorder: EventRecorder, expectations: PodExpectations) {
    this.#expectations = expectations
    this.#scope = scope
    this.#recorder = recorder
  }

  /**
   * Creates `count` pods, calling `buildPod` to build each one. The API server generates the names, so mutating
   * admission sees the pods without a name.
   */
  *create(
    owner: ApiObject,
    count: number,
    buildPod: (index: number) => NewPod,
    explain: (index: number) => Why
  ): Flow<PodControlResult> {
    let started = 0
    for (const size of slowStartBatchSizes(count, this.#scope.client.timing.writesInFlightMax)) {
      const offset = started
      const flows = Array.from({ length: size }, (_, index) =>
        this.#createOne(owner, buildPod(offset + index), explain(offset + index))
      )
      started += size
      const errors = (yield* this.#scope.all(flows)).filter(error => error !== undefined)
      if (errors[0] === undefined) continue
      const { message, causes = [] } = errors[0]
      const partialResult = { count: started - errors.length }
      return isNamespaceTerminating(errors[0])
        ? partialResult
        : { ...partialResult, failure: { reason: 'FailedCreate', message, causes } }
    }
    return { count }
  }

  /** Deletes the pods with a UID precondition, so that a newer pod with the same name is never deleted. */
  *remove(owner: ApiObject, pods: readonly Pod[], explain: (pod: Pod) => Why): Flow<PodControlResult> {
    const errors: ApiError[] = []
    const batchMax = this.#scope.client.timing.writesInFlightMax
    for (let offset = 0; offset < pods.length; offset += batchMax) {
      const flows = pods.slice(offset, offset + batchMax).map(pod => this.#removeOne(owner, pod, explain(pod)))
      errors.push(...(yield* this.#scope.all(flows)).filter(error => error !== undefined))
    }
    const count = pods.length - errors.length
    if (errors[0] === undefined) return { count }
    const { message, causes = [] } = errors[0]
    return { count, failure: { reason: 'FailedDelete', message: `unable to delete pods: ${message}`, causes } }
  }

  *#createOne(owner: ApiObject, pod: NewPod, why: Why): Flow<ApiError | undefined> {
    const { ctx } = this.#scope
    const client = this.#expectations.podClientOf(owner)
    const result = yield* this.#scope.because(why, client.create(resources.pods, pod, { responseFields: [] }))
    if (result.ok) {
      this.#recorder.event(owner, 'Normal', 'SuccessfulCreate', `Created pod: ${result.value.metadata.name}`)
      return undefined
    }
    const { error } = result
    // The pod may have been created despite the error. As in upstream, there can then briefly be one pod too many.
    if (!error.definite) ctx.log('creation in doubt', { owner: objectKey(owner.metadata) })
    if (!isNamespaceTerminating(error))
      this.#recorder.event(owner, 'Warning', 'FailedCreate', `Error creating: ${error.message}`)
    return error
  }

  *#removeOne(owner: ApiObject, { metadata }: Pod, why: Why): Flow<ApiError | undefined> {
    const client = this.#expectations.podClientOf(owner)
    const deletion = client.delete(resources.pods, metadata, { preconditions: { uid: metadata.uid ?? '' } })
    const result = yield* this.#scope.because(why, deletion)
    if (result.ok) this.#recorder.event(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${metadata.name}`)
    if (result.ok || result.error.reason === 'NotFound') return undefined
    this.#recorder.event(owner, 'Warning', 'FailedDelete', `Error deleting: ${result.error.message}`)
    return result.error
  }
}

/** Splits `count` into batch sizes that start at 1 and double, up to `batchMax`. */
export function slowStartBatchSizes(count: number, batchMax: number): number[] {
  const batches: number[] = []
  for (let remaining = count, size = 1; remaining > 0; remaining -= size, size = Math.min(2 * size, batchMax))
    batches.push(Math.min(size, remaining))
  return batches
}

/**
 * Builds a pod from the template, with a controller reference to `owner`. The owner must come from the API server, so
 * that it has a kind and a UID.
 */
export function podFromTemplate(owner: ApiObject, template: PodTemplateSpec): NewPod {
  const { labels, annotations, finalizers } = template.metadata ?? {}
  return {
    metadata: {
      generateName: `${owner.metadata.name}-`,
      namespace: owner.metadata.namespace ?? '',
      ...(labels === undefined ? {} : { labels }),
      ...(annotations === undefined ? {} : { annotations }),
      ...(finalizers === undefined ? {} : { finalizers }),
      ownerReferences: [controllerReference(owner)]
    },
    spec: template.spec
  }
}
