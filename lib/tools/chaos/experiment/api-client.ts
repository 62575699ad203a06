// The API client of every kind of chaos run. It accepts the same resource names as kubectl.

import {
  type ApiError,
  type ApiResult,
  failed,
  formatQuery,
  type Resource,
  resourcePath,
  statusError
} from '../../../kubernetes/client/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { evictionOf, isMap } from '../../../kubernetes/object/index.js'
import { concealContainerText, markPrivate, type TracedObject } from '../../../runtime/trace/index.js'
import { type ApplyMethod, applyRequestOf, fallbackAfter, type ManifestObject } from '../../manifests/index.js'
import {
  type ApiCall,
  awaitResult,
  type ExperimentHost,
  ExperimentRunError,
  sleep,
  type Task
} from './cluster-interface.js'
import type { ObjectSelection } from './expected-condition.js'
import type { Manifest } from './experiment.js'

interface ServedResource extends Resource {
  /** All the names by which an experiment may refer to the resource. */
  readonly aliases: readonly string[]
}

export interface ListedObjects {
  readonly items: readonly TracedObject[]
  readonly revision: string
}

interface Group {
  readonly name: string
  readonly versions: readonly { readonly version: string }[]
  readonly preferredVersion: { readonly version: string }
}

interface ApiResourceList {
  readonly resources: readonly { name: string; kind: string; namespaced: boolean; shortNames?: readonly string[] }[]
}

const coreGroup: Group = { name: '', versions: [], preferredVersion: { version: 'v1' } }
const readTimeoutMs = 3_000
const listAllTimeoutMs = 30_000
const writeTimeoutMs = 10_000
/** How long to wait for an unknown kind, because a kind is served only a moment after its CRD was applied. */
const newKindTimeoutMs = 3_000
const retryMs = 500
const secretPathPattern = /^\/api\/v1\/namespaces\/[^/]+\/secrets\b/
const fieldManager = 'kabuki-experiment'

export const selectAll = (resource: string): ObjectSelection => ({
  path: '',
  resource,
  name: undefined,
  namespace: '',
  selector: ''
})

export function selectionOf({
  path,
  object: { apiVersion, kind, metadata }
}: Pick<Manifest, 'path' | 'object'>): ObjectSelection {
  const [, group = ''] = apiVersion.split('/').reverse()
  return {
    path,
    resource: `${kind.toLowerCase()}.${group}`,
    name: metadata.name,
    namespace: metadata.namespace ?? 'default',
    selector: ''
  }
}

export const describeApiError = ({ code, message }: ApiError): string =>
  code === 0 ? `the API does not respond (${message})` : message

export class ExperimentApiClient {
  /** Gets whatever the run reads. `holder` is a kind, or the role or address that selected components. */
  onRead: ((holder: string, items: readonly object[]) => void) | undefined
  readonly #host: ExperimentHost
  /** Waiting for minutes of virtual time would otherwise repeat the same list thousands of times. */
  readonly #lists = new Map<string, { readonly revision: number; readonly value: ListedObjects }>()
  #served: readonly ServedResource[] = []

  constructor(host: ExperimentHost) {
    this.#host = host
  }

  /**
   * Discovers the served resources. Earlier results are kept, so that names can be resolved while the API is down. Few
   * kinds are missing from their group's preferred version, so the other versions are read only if `allVersions` is
   * set.
   */
  *discover(allVersions = false): Task<void> {
    const response = yield* this.#read<{ groups: readonly Group[] }>('/apis')
    for (const { name: group, versions, preferredVersion } of [
      coreGroup,
      ...(response.ok ? response.value.groups : [])
    ]) {
      const served: ServedResource[] = []
      for (const version of new Set([preferredVersion, ...(allVersions ? versions : [])].map(entry => entry.version)))
        served.push(...(yield* this.#discoverGroupVersion(group, version)))
      if (served.length > 0) this.#served = [...this.#served.filter(known => known.group !== group), ...served]
    }
  }

  /** Whether the resource is among those discovered so far. */
  isServed(resource: string): boolean {
    return this.findResource(resource) !== undefined
  }

  /** Looks only at the resources discovered so far, and so sends no request. */
  findResource(resource: string): Resource | undefined {
    return this.#served.find(({ aliases }) => aliases.includes(resource))
  }

  servesGroup(name: string): boolean {
    return this.#served.some(({ group }) => group === name)
  }

  /** Throws `ExperimentRunError` if the cluster has no such resource. */
  *resolveResource({ resource, path }: Pick<ObjectSelection, 'resource' | 'path'>): Task<Resource> {
    for (const deadlineMs = this.#host.nowMs() + newKindTimeoutMs; ; yield* this.discover(true)) {
      const found = this.findResource(resource)
      if (found !== undefined) return found
      if (this.#host.nowMs() >= deadlineMs)
        throw new ExperimentRunError(
          `the cluster has no resource ${resource.replace(/\.$/, '')}: \`kubectl api-resources\` lists them`,
          path
        )
      yield* sleep(this.#host, retryMs)
    }
  }

  /** Lists objects with a consistent read, which reflects all earlier writes. */
  *list(name: ObjectSelection): Task<ApiResult<ListedObjects>> {
    const resource = yield* this.resolveResource(name)
    const [path, revision] = [listPath(resource, name), this.#host.revisionOf?.(resource.kind)]
    const known = this.#lists.get(path)
    if (known !== undefined && known.revision === revision) return { ok: true, value: known.value }
    const list = yield* this.#read<{ items: readonly TracedObject[]; metadata: { resourceVersion: string } }>(path)
    if (!list.ok) return list
    const items = list.value.items.map(item => ({ ...item, kind: resource.kind }))
    this.onRead?.(resource.kind, items)
    const value = { items, revision: list.value.metadata.resourceVersion }
    if (revision !== undefined) this.#lists.set(path, { revision, value })
    return { ok: true, value }
  }

  /**
   * Lists a resource in all namespaces, for a diagnosis. What containers have produced is marked as private. Throws
   * `ExperimentRunError` if the API keeps failing.
   */
  *listAll<T>(resource: string): Task<T[]> {
    for (const deadlineMs = this.#host.nowMs() + listAllTimeoutMs; ; yield* sleep(this.#host, retryMs)) {
      const list = yield* this.list(selectAll(resource))
      if (list.ok) return list.value.items.map(item => concealContainerText(item, markPrivate)) as T[]
      if (this.#host.nowMs() >= deadlineMs) throw new ExperimentRunError(describeApiError(list.error))
    }
  }

  /**
   * Applies an object like `kubectl apply --server-side --force-conflicts --validate=strict`, or as `fallbackAfter`
   * says.
   */
  *apply(object: ManifestObject, path: string, how: ApplyMethod = 'apply'): Task<ApiResult<unknown>> {
    const [version = '', group = ''] = object.apiVersion.split('/').reverse()
    const resource = {
      ...(yield* this.resolveResource({ resource: `${object.kind.toLowerCase()}.${group}`, path })),
      version
    }
    const objectPath = resourcePath(resource, {
      name: object.metadata.name,
      namespace: object.metadata.namespace ?? 'default'
    })
    const request = applyRequestOf(how, objectPath, fieldManager)
    const response = yield* this.#write({
      ...request,
      path: `${request.path}${how === 'apply' ? '&fieldValidation=Strict' : ''}`,
      body: object
    })
    const fallback = response.ok ? undefined : fallbackAfter(how, response.error)
    return fallback === undefined ? response : yield* this.apply(object, path, fallback)
  }

  /**
   * Sends a strategic merge patch, like `kubectl patch`. Falls back to a JSON merge patch for custom resources, which
   * do not support strategic merge.
   */
  *patch(name: ObjectSelection, body: object): Task<ApiResult<unknown>> {
    const path =
      resourcePath(yield* this.resolveResource(name), name) + formatQuery({ fieldManager, fieldValidation: 'Strict' })
    const response = yield* this.#write({
      method: 'PATCH',
      path,
      body,
      contentType: 'application/strategic-merge-patch+json'
    })
    if (response.ok || response.error.code !== 415) return response
    return yield* this.#write({ method: 'PATCH', path, body, contentType: 'application/merge-patch+json' })
  }

  *delete(name: ObjectSelection): Task<ApiResult<unknown>> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: 'Background' }
    const path =
      resourcePath(yield* this.resolveResource(name), name) + formatQuery({ labelSelector: name.selector || undefined })
    return yield* this.#write({ method: 'DELETE', path, body })
  }

  cordon(node: string, isCordoned: boolean): Task<ApiResult<unknown>> {
    return this.patch({ ...selectAll('nodes'), name: node }, { spec: { unschedulable: isCordoned } })
  }

  listPodsOn(node: string): Task<ApiResult<{ readonly items: readonly Pod[] }>> {
    return this.#read(`/api/v1/pods${formatQuery({ fieldSelector: `spec.nodeName=${node}` })}`)
  }

  evict(pod: Pod): Task<ApiResult<unknown>> {
    return this.#write({ method: 'POST', ...evictionOf(pod) })
  }

  *#discoverGroupVersion(group: string, version: string): Task<ServedResource[]> {
    const found = yield* this.#read<ApiResourceList>(group === '' ? `/api/${version}` : `/apis/${group}/${version}`)
    const topLevel = found.ok ? found.value.resources.filter(({ name }) => !name.includes('/')) : []
    return topLevel.map(({ name, kind, namespaced, shortNames = [] }) => {
      const aliases = [name, kind.toLowerCase(), ...shortNames].flatMap(alias => [alias, `${alias}.${group}`])
      return { group, version, kind, plural: name, namespaced, aliases }
    })
  }

  *#read<V>(path: string): Task<ApiResult<V>> {
    const response = yield* awaitResult(this.#host.request({ method: 'GET', path }, readTimeoutMs))
    // A connection that closes after the headers leaves a successful status with half a body, or none.
    return response.ok && !isMap(response.value)
      ? failed(statusError(0, 'the response was cut off'))
      : (response as ApiResult<V>)
  }

  /** An error about a Secret that cannot be decoded may quote its values. */
  *#write(call: ApiCall): Task<ApiResult<unknown>> {
    this.#lists.clear()
    const response = yield* awaitResult(this.#host.request(call, writeTimeoutMs))
    if (response.ok || !secretPathPattern.test(call.path) || ![400, 500].includes(response.error.code)) return response
    return failed({ ...response.error, message: `the Secret is malformed: ${markPrivate(response.error.message)}` })
  }
}

export function listPath(
  resource: Resource,
  { namespace, name, selector }: ObjectSelection,
  extraQuery: Parameters<typeof formatQuery>[0] = {}
): string {
  const fieldSelector = name === undefined ? undefined : `metadata.name=${name}`
  return (
    resourcePath(resource, { namespace }) +
    formatQuery({ labelSelector: selector || undefined, fieldSelector, ...extraQuery })
  )
}
