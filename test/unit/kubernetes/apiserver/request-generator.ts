// Generates random, often nonsensical requests from a seed, for the operations in an OpenAPI document.
//
// Operations that contact other servers are excluded, because a random address could belong to anything.

import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import { bases, Mutator } from '../kinds/random-objects.js'

export interface OpenApiOperation {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly query: readonly string[]
  readonly apiVersion: string
  readonly kind: string
}

const contactsOtherServers =
  /\/(proxy|log|exec|attach|portforward)\b|webhookconfigurations|apiservices|customresourcedefinitions|mutatingadmission|^\/(openid|\.well-known)/

export function operationsOf({ paths }: any): OpenApiOperation[] {
  return Object.entries<any>(paths).flatMap(([path, { parameters = [], ...methods }]) =>
    Object.entries<any>(methods).flatMap(
      ([method, { parameters: operationParameters = [], 'x-kubernetes-group-version-kind': gvk }]) => {
        if (contactsOtherServers.test(path) || path.includes('/watch/')) return []
        const query = [...parameters, ...operationParameters]
          .filter(candidate => candidate.in === 'query')
          .map(candidate => candidate.name as string)
        const apiVersion = [gvk?.group, gvk?.version].filter(Boolean).join('/')
        return [
          { method: method.toUpperCase() as OpenApiOperation['method'], path, query, apiVersion, kind: gvk?.kind ?? '' }
        ]
      }
    )
  )
}

/** Methods are repeated to weight the random choice. */
const methods = [
  'POST',
  'POST',
  'POST',
  'POST',
  'PUT',
  'PUT',
  'PATCH',
  'PATCH',
  'PATCH',
  'PATCH',
  'GET',
  'DELETE'
] as const
const names = ['a', 'a', 'a', 'a', 'b', 'b', 'web', 'default', 'system:basic-user', 'A_b', '%00', 'a%2Fb']
const namespaces = ['default', 'default', 'default', 'kube-system', 'none']
const values = [
  '',
  '0',
  '1',
  '-1',
  '5',
  'true',
  'All',
  'Strict',
  'a',
  'a=b',
  'a in (b)',
  'metadata.name=a',
  'Exact',
  'NotOlderThan',
  'Orphan',
  '99999999',
  '1s',
  '{'
]
const patches = ['json-patch+json', 'merge-patch+json', 'strategic-merge-patch+json', 'apply-patch+yaml']

export class RequestGenerator {
  readonly #random: Random
  readonly #mutator: Mutator
  readonly #operations: readonly OpenApiOperation[]
  readonly #existingPaths: string[] = []

  constructor(seed: number, operations: readonly OpenApiOperation[]) {
    this.#random = seededRandom(seed)
    this.#mutator = new Mutator(this.#random)
    this.#operations = operations
  }

  request(): { method: OpenApiOperation['method']; path: string; contentType?: string; body?: unknown } {
    const method = this.#pick(methods)
    const operation = this.#pick(this.#operations.filter(candidate => candidate.method === method))
    const { query } = operation
    const path = this.#pathOf(operation.path)
    const queryParts = query
      .filter(name => name !== 'watch' && this.#withProbability(0.08))
      .map(name => `${name}=${encodeURIComponent(this.#pick(values))}`)
    const url = queryParts.length === 0 ? path : `${path}?${queryParts.join('&')}`
    if (method === 'GET') return { method, path: url }
    if (method === 'DELETE')
      return {
        method,
        path: url,
        ...(this.#withProbability(0.2) ? { body: this.#object('meta.k8s.io/v1', 'DeleteOptions') } : {})
      }
    if (method !== 'PATCH') return { method, path: url, body: this.#object(operation.apiVersion, operation.kind, path) }
    const type = this.#pick(patches)
    const isApply = type === 'apply-patch+yaml'
    return {
      method,
      path: isApply && !url.includes('fieldManager') ? `${url}${url.includes('?') ? '&' : '?'}fieldManager=me` : url,
      contentType: `application/${type}`,
      body: type === 'json-patch+json' ? this.#jsonPatch() : this.#object(operation.apiVersion, operation.kind, path)
    }
  }

  /** Records the path of a created object, so that later requests can target it. */
  addExistingPath(path: string): void {
    this.#existingPaths.push(path)
  }

  /** Usually returns the path of an object that exists. */
  #pathOf(template: string): string {
    const [collection = '', rest] = template.split('/{name}')
    const pattern = new RegExp(`^${collection.replace('{namespace}', '[^/]+')}/[^/]+$`)
    const existing =
      rest === undefined || this.#withProbability(0.2) ? [] : this.#existingPaths.filter(path => pattern.test(path))
    if (existing.length > 0) return this.#pick(existing) + rest
    return template.replace('{namespace}', this.#pick(namespaces)).replace(/\{\w+\}/g, () => this.#pick(names))
  }

  /** Returns a sample object, which is mutated half of the time. */
  #object(apiVersion: string, kind: string, path = ''): unknown {
    const samples = bases.filter(base => base.apiVersion === apiVersion && base.kind === kind)
    const base: object = samples.length === 0 ? { apiVersion, kind, metadata: {}, spec: {} } : this.#pick(samples)
    const { metadata } = base as ApiObject
    const [, namespace, nameInPath] = /^(?:.*\/namespaces\/([^/]+)\/|.*\/v\w+\/)[a-z]+\/?([^/]*)/.exec(path) ?? []
    const name = nameInPath || this.#pick(names.slice(0, 6))
    const meta = { ...metadata, name, ...(namespace === undefined ? {} : { namespace }) }
    let sent: unknown = { ...base, metadata: meta }
    for (let changes = this.#withProbability(0.5) ? 0 : 1 + integerBelow(this.#random, 3); changes > 0; changes--)
      sent = this.#mutator.change(sent, {})
    return sent
  }

  #jsonPatch(): unknown {
    const paths = [
      '',
      '/',
      '/metadata/labels',
      '/metadata/name',
      '/spec',
      '/spec/replicas',
      '/metadata/finalizers/0',
      '/metadata/finalizers/-',
      '/a/b'
    ]
    return Array.from({ length: integerBelow(this.#random, 3) }, () => ({
      op: this.#pick(['add', 'remove', 'replace', 'move', 'copy', 'test', 'grow']),
      path: this.#pick(paths),
      from: this.#pick(paths),
      value: this.#mutator.change({ a: 'b' }, {})
    }))
  }

  #withProbability = (probability: number): boolean => this.#random() < probability
  #pick = <T>(choices: readonly T[]): T => choices[integerBelow(this.#random, choices.length)] as T
}
