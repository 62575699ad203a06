// PodControl: creates and deletes the pods of a workload, many at once, and tells of it by events on their owner.
//
// Creations start slowly: the next batch is twice as large, and comes only after a success (upstream's slowStartBatch).

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiError, isNamespaceTerminating, type Recorder, resources } from '../../client/index.js'
import type { Pod, PodTemplateSpec } from '../../kinds/index.js'
import { type ApiObject, controllerReference, type ObjectMeta, objectKey } from '../../object/index.js'
import type { ControllerScope } from '../controller.js'

export interface Failure {
  readonly reason: 'FailedCreate' | 'FailedDelete'
  readonly message: string
}

/** What came of it: how many pods were created or deleted, and the first thing that went wrong. */
export interface Controlled {
  readonly count: number
  readonly failure?: Failure
}

export interface NewPod {
  readonly metadata: ObjectMeta
  readonly spec: Pod['spec']
}

/**
 * Requests that are on their way at once. Upstream's client lets the others wait by its limit of requests a second, before their time
 * begins to count. Sent all together to a slow server, they would be refused or time out, and be sent again.
 */
const batchMax = 64

export class PodControl {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder

  constructor(scope: ControllerScope, recorder: Recorder) {
    this.#scope = scope
    this.#recorder = recorder
  }

  /** `compose(index)` makes the pod. The server names it, after mutating admission has seen it without a name. */
  *create(owner: ApiObject, count: number, compose: (index: number) => NewPod): Flow<Controlled> {
    let started = 0
    for (const size of slowStart(count)) {
      const first = started
      const flows = Array.from({ length: size }, (_, index) => this.#createOne(owner, compose(first + index)))
      started += size
      const errors = (yield* this.#scope.all(flows)).filter(error => error !== undefined)
      if (errors[0] === undefined) continue
      const made = { count: started - errors.length }
      return isNamespaceTerminating(errors[0]) ? made : { ...made, failure: { reason: 'FailedCreate', message: errors[0].message } }
    }
    return { count }
  }

  /** Deletes exactly these pods, not others of their names. */
  *remove(owner: ApiObject, pods: readonly Pod[]): Flow<Controlled> {
    const errors: ApiError[] = []
    for (let first = 0; first < pods.length; first += batchMax) {
      const flows = pods.slice(first, first + batchMax).map(pod => this.#removeOne(owner, pod))
      errors.push(...(yield* this.#scope.all(flows)).filter(error => error !== undefined))
    }
    const count = pods.length - errors.length
    if (errors[0] === undefined) return { count }
    return { count, failure: { reason: 'FailedDelete', message: `unable to delete pods: ${errors[0].message}` } }
  }

  *#createOne(owner: ApiObject, pod: NewPod): Flow<ApiError | undefined> {
    const { ctx, client } = this.#scope
    const result = yield* client.create(resources.pods, pod, { members: [] })
    if (result.ok) {
      this.#recorder.event(owner, 'Normal', 'SuccessfulCreate', `Created pod: ${result.value.metadata.name}`)
      return undefined
    }
    const { error } = result
    // Such a pod may still show, and be one too many for a moment, as upstream's.
    if (!error.definite) ctx.log('creation in doubt', { owner: objectKey(owner.metadata) })
    if (!isNamespaceTerminating(error)) this.#recorder.event(owner, 'Warning', 'FailedCreate', `Error creating: ${error.message}`)
    return error
  }

  *#removeOne(owner: ApiObject, { metadata }: Pod): Flow<ApiError | undefined> {
    const result = yield* this.#scope.client.delete(resources.pods, metadata, { preconditions: { uid: metadata.uid ?? '' } })
    if (result.ok) this.#recorder.event(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${metadata.name}`)
    if (result.ok || result.error.reason === 'NotFound') return undefined
    this.#recorder.event(owner, 'Warning', 'FailedDelete', `Error deleting: ${result.error.message}`)
    return result.error
  }
}

/** Sizes of the batches in which `count` creations are tried: the next one doubles only after a success, up to `batchMax`. */
export function slowStart(count: number): number[] {
  const batches: number[] = []
  for (let left = count, size = 1; left > 0; left -= size, size = Math.min(2 * size, batchMax)) batches.push(Math.min(size, left))
  return batches
}

/** A new pod as the template asks for, its owner's from the start. `owner` is stored: it says its kind and has a uid. */
export function podOf(owner: ApiObject, template: PodTemplateSpec): NewPod {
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
