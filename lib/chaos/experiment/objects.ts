// The API client of an experiment. It accepts the same resource names as kubectl.

import { type ApiError, queryText, type Resource, type Result, resourcePath } from '../../kubernetes/client/index.js'
import { type ApiObject, evictionOf, isBeingDeleted, isDrained } from '../../kubernetes/object/index.js'
import type { TracedObject } from '../../runtime/trace/index.js'
import type { ObjectName } from './condition.js'
import { type ApiCall, answerOf, type ExperimentHost, Obstacle, sleep, type Task } from './host.js'

interface Served extends Resource {
  /** All the names by which an experiment may refer to the resource. */
  readonly words: readonly string[]
}

export interface Listed {
  readonly items: readonly TracedObject[]
  readonly revision: string
}

interface Group {
  readonly name: string
  readonly versions: readonly { readonly version: string }[]
  readonly preferredVersion: { readonly version: string }
}

interface Discovered {
  readonly resources: readonly { name: string; kind: string; namespaced: boolean; shortNames?: readonly string[] }[]
}

const core: Group = { name: '', versions: [], preferredVersion: { version: 'v1' } }
const readTimeoutMs = 3_000
const writeTimeoutMs = 10_000
/** How long to wait for an unknown kind, because a kind is served only a moment after its CRD was applied. */
const newKindMs = 3_000
const retryMs = 500
const fieldManager = 'kabuki-experiment'

export const everywhere = (resource: string): ObjectName => ({ path: '', resource, name: undefined, namespace: '', selector: '' })

export const whyOf = ({ code, message }: ApiError): string => (code === 0 ? `the API does not respond (${message})` : message)

export class Objects {
  readonly #host: ExperimentHost
  #served: readonly Served[] = []

  constructor(host: ExperimentHost) {
    this.#host = host
  }

  /**
   * Discovers the served resources. Earlier results are kept, so that names can be resolved while the API is down. Few
   * kinds are missing from their group's preferred version, so the other versions are read only if `inFull` is set.
   */
  *discover(inFull = false): Task<void> {
    const answer = yield* this.#read<{ groups: readonly Group[] }>('/apis')
    for (const { name: group, versions, preferredVersion } of [core, ...(answer.ok ? answer.value.groups : [])]) {
      const served: Served[] = []
      for (const version of new Set([preferredVersion, ...(inFull ? versions : [])].map(one => one.version)))
        served.push(...(yield* this.#servedIn(group, version)))
      if (served.length > 0) this.#served = [...this.#served.filter(known => known.group !== group), ...served]
    }
  }

  /** Whether the resource is among those discovered so far. */
  isServed(resource: string): boolean {
    return this.#served.some(({ words }) => words.includes(resource))
  }

  /** Throws `Obstacle` if the cluster has no such resource. */
  *resourceOf({ resource, path }: Pick<ObjectName, 'resource' | 'path'>): Task<Resource> {
    for (const untilMs = this.#host.nowMs() + newKindMs; ; yield* this.discover(true)) {
      const found = this.#served.find(({ words }) => words.includes(resource))
      if (found !== undefined) return found
      if (this.#host.nowMs() >= untilMs)
        throw new Obstacle(`the cluster has no resource ${resource.replace(/\.$/, '')}: \`kubectl api-resources\` lists them`, path)
      yield* sleep(this.#host, retryMs)
    }
  }

  /** Lists objects with a consistent read, which reflects all earlier writes. */
  *list(name: ObjectName): Task<Result<Listed>> {
    const resource = yield* this.resourceOf(name)
    const list = yield* this.#read<{ items: readonly TracedObject[]; metadata: { resourceVersion: string } }>(listPath(resource, name))
    if (!list.ok) return list
    const items = list.value.items.map(item => ({ ...item, kind: resource.kind }))
    return { ok: true, value: { items, revision: list.value.metadata.resourceVersion } }
  }

  /** Applies an object like `kubectl apply --server-side --force-conflicts --validate=strict`. */
  *apply(object: ApiObject, path: string): Task<Result<unknown>> {
    const [version = '', group = ''] = object.apiVersion.split('/').reverse()
    const resource = { ...(yield* this.resourceOf({ resource: `${object.kind.toLowerCase()}.${group}`, path })), version }
    const at = resourcePath(resource, { name: object.metadata.name, namespace: object.metadata.namespace ?? 'default' })
    const query = queryText({ fieldManager, force: true, fieldValidation: 'Strict' })
    return yield* this.#write({ method: 'PATCH', path: at + query, body: object, contentType: 'application/apply-patch+yaml' })
  }

  /**
   * Sends a strategic merge patch, like `kubectl patch`. Falls back to a JSON merge patch for custom resources, which
   * do not support strategic merge.
   */
  *patch(name: ObjectName, body: object): Task<Result<unknown>> {
    const path = resourcePath(yield* this.resourceOf(name), name) + queryText({ fieldManager, fieldValidation: 'Strict' })
    const answer = yield* this.#write({ method: 'PATCH', path, body, contentType: 'application/strategic-merge-patch+json' })
    if (answer.ok || answer.error.code !== 415) return answer
    return yield* this.#write({ method: 'PATCH', path, body, contentType: 'application/merge-patch+json' })
  }

  *delete(name: ObjectName): Task<Result<unknown>> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: 'Background' }
    return yield* this.#write({ method: 'DELETE', path: resourcePath(yield* this.resourceOf(name), name), body })
  }

  cordon(node: string, isCordoned: boolean): Task<Result<unknown>> {
    return this.patch({ ...everywhere('nodes'), name: node }, { spec: { unschedulable: isCordoned } })
  }

  /**
   * Makes one eviction attempt for each pod that `kubectl drain` would evict. Returns the reason why the node is not
   * drained yet, or undefined if it is.
   */
  *evictFrom(node: string): Task<string | undefined> {
    const list = yield* this.#read<{ items: readonly ApiObject[] }>(`/api/v1/pods${queryText({ fieldSelector: `spec.nodeName=${node}` })}`)
    if (!list.ok) return whyOf(list.error)
    const pods = list.value.items.filter(isDrained)
    let why = pods[0] && `${pods[0].metadata.name} is still terminating`
    for (const pod of pods.filter(pod => !isBeingDeleted(pod))) {
      const answer = yield* answerOf(this.#host.request({ method: 'POST', ...evictionOf(pod) }, readTimeoutMs))
      if (!answer.ok) why = `${pod.metadata.name}: ${whyOf(answer.error)}`
    }
    return why
  }

  *#servedIn(group: string, version: string): Task<Served[]> {
    const found = yield* this.#read<Discovered>(group === '' ? `/api/${version}` : `/apis/${group}/${version}`)
    const own = found.ok ? found.value.resources.filter(({ name }) => !name.includes('/')) : []
    return own.map(({ name, kind, namespaced, shortNames = [] }) => {
      const words = [name, kind.toLowerCase(), ...shortNames].flatMap(word => [word, `${word}.${group}`])
      return { group, version, kind, plural: name, namespaced, words }
    })
  }

  #read<V>(path: string): Task<Result<V>> {
    return answerOf(this.#host.request({ method: 'GET', path }, readTimeoutMs)) as Task<Result<V>>
  }

  #write(call: ApiCall): Task<Result<unknown>> {
    return answerOf(this.#host.request(call, writeTimeoutMs))
  }
}

export function listPath(
  resource: Resource,
  { namespace, name, selector }: ObjectName,
  more: Parameters<typeof queryText>[0] = {}
): string {
  const fieldSelector = name === undefined ? undefined : `metadata.name=${name}`
  return resourcePath(resource, { namespace }) + queryText({ labelSelector: selector || undefined, fieldSelector, ...more })
}
