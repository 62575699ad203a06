// Publishes for `kabuki why` which requests of a component fail, so that no component has to do that for each request.
//
// A failure ends when the same request succeeds. A request may never be repeated, so its failure also ends when the
// component sees the object change, or has reconciled the object without failing again.

import { type ApiObject, apiVersionOf, controllerOf, historyNameOf, type ObjectMeta } from '../object/index.js'
import type { ApiRequest } from './api-protocol.js'
import { describeFailure, withoutRejectedName } from './failed-requests.js'
import type { Holds } from './holds.js'
import type { ObjectName, Resource } from './resource.js'
import type { ApiError, ApiResult } from './result.js'

/** The object that a request is about. */
export type Subject = readonly [Resource, ObjectName & Pick<ObjectMeta, 'ownerReferences'>]

interface ObjectRequest {
  readonly method: ApiRequest['method']
  readonly subresource: string | undefined
  readonly subject: Subject
}

interface Task {
  /** The object that waits for the request. */
  readonly object: ApiObject
  /** The words between "cannot" and the object. */
  readonly action: string
}

interface Failure {
  readonly action: string
  readonly sequence: number
}

/** Beyond this number, the oldest failure is forgotten. */
const failuresMax = 20_000
const verbs = { GET: 'read', POST: 'create', PUT: 'update', PATCH: 'update', DELETE: 'delete' }

/** It is the owner that waits for the creation of a dependent, and nothing waits for an Event. */
function taskOf({ method, subresource, subject: [resource, metadata] }: ObjectRequest): Task | undefined {
  const object = { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata } as ApiObject
  if (subresource === 'finalize') return { object, action: 'finalize' }
  if (subresource !== undefined) return { object, action: `${verbs[method]} the ${subresource} of` }
  const owner = method === 'POST' ? controllerOf(object) : undefined
  if (owner !== undefined) {
    const { apiVersion, kind, name } = owner
    // A Node is the only built-in owner of namespaced objects that has no namespace.
    const namespace = kind === 'Node' ? '' : (metadata.namespace ?? '')
    return { object: { apiVersion, kind, metadata: { namespace, name } }, action: `create a new ${resource.kind} for` }
  }
  return metadata.name === undefined || resource.kind === 'Event' ? undefined : { object, action: verbs[method] }
}

/** Components lose races and find objects missing all the time, and go on with the new state. */
const isRoutine = ({ code, causes }: ApiError): boolean => (code === 404 || code === 409) && causes === undefined

export class RequestFailures {
  readonly #holds: Holds
  readonly #failures = new Map<string, Failure>()
  /** The number of failures so far. */
  sequence = 0

  constructor(holds: Holds) {
    this.#holds = holds
  }

  get isEmpty(): boolean {
    return this.#failures.size === 0
  }

  record(request: ObjectRequest, result: ApiResult<unknown>): void {
    const task = result.ok && this.isEmpty ? undefined : taskOf(request)
    if (task === undefined) return
    const { object, action } = task
    const name = historyNameOf(object)
    const isRepeated = this.#failures.get(name)?.action === action
    if (result.ok || isRoutine(result.error)) {
      if (isRepeated) this.#end(name)
      return
    }
    const { code, message, causes } = result.error
    this.#failures.set(name, { action, sequence: ++this.sequence })
    if (this.#failures.size > failuresMax) this.#end(this.#failures.keys().next().value as string)
    // A single request without a response may well have succeeded.
    if (code === 0 && !isRepeated) return
    const detail = code === 0 ? describeFailure(result.error) : withoutRejectedName(message)
    this.#holds.setFailure(object, { action, detail, causes })
  }

  /** Ends the object's failure, unless it came after the one with the number `sequence`. */
  end(object: ApiObject, sequence = this.sequence): void {
    if (this.isEmpty) return
    const name = historyNameOf(object)
    const failure = this.#failures.get(name)
    if (failure !== undefined && failure.sequence <= sequence) this.#end(name)
  }

  #end(name: string): void {
    this.#failures.delete(name)
    this.#holds.endFailure(name)
  }
}
