// Generates random, often nonsensical requests from a seed, for the operations in an OpenAPI document.
//
// Operations that contact other servers are excluded, because a random address could belong to anything.

import type { ApiObject } from '../../../lib/kubernetes/object/index.js'
import { integerBelow, type Random, seededRandom } from '../../../lib/runtime/std/index.js'
import { bases, Mutator } from '../kinds/drawn.js'

export interface Operation {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly query: readonly string[]
  readonly apiVersion: string
  readonly kind: string
}

const reachesOut =
  /\/(proxy|log|exec|attach|portforward)\b|webhookconfigurations|apiservices|customresourcedefinitions|mutatingadmission|^\/(openid|\.well-known)/

export function operationsOf({ paths }: any): Operation[] {
  return Object.entries<any>(paths).flatMap(([path, { parameters = [], ...methods }]) =>
    Object.entries<any>(methods).flatMap(([method, { parameters: own = [], 'x-kubernetes-group-version-kind': shown }]) => {
      if (reachesOut.test(path) || path.includes('/watch/')) return []
      const query = [...parameters, ...own].filter(one => one.in === 'query').map(one => one.name as string)
      const apiVersion = [shown?.group, shown?.version].filter(Boolean).join('/')
      return [{ method: method.toUpperCase() as Operation['method'], path, query, apiVersion, kind: shown?.kind ?? '' }]
    })
  )
}

/** Methods are repeated to weight the random choice. */
const methods = ['POST', 'POST', 'POST', 'POST', 'PUT', 'PUT', 'PATCH', 'PATCH', 'PATCH', 'PATCH', 'GET', 'DELETE'] as const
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

export class Drawer {
  readonly #random: Random
  readonly #mutator: Mutator
  readonly #operations: readonly Operation[]
  readonly #known: string[] = []

  constructor(seed: number, operations: readonly Operation[]) {
    this.#random = seededRandom(seed)
    this.#mutator = new Mutator(this.#random)
    this.#operations = operations
  }

  request(): { method: Operation['method']; path: string; contentType?: string; body?: unknown } {
    const method = this.#of(methods)
    const operation = this.#of(this.#operations.filter(one => one.method === method))
    const { query } = operation
    const path = this.#pathOf(operation.path)
    const asked = query.filter(name => name !== 'watch' && this.#odds(0.08)).map(name => `${name}=${encodeURIComponent(this.#of(values))}`)
    const url = asked.length === 0 ? path : `${path}?${asked.join('&')}`
    if (method === 'GET') return { method, path: url }
    if (method === 'DELETE')
      return { method, path: url, ...(this.#odds(0.2) ? { body: this.#object('meta.k8s.io/v1', 'DeleteOptions') } : {}) }
    if (method !== 'PATCH') return { method, path: url, body: this.#object(operation.apiVersion, operation.kind, path) }
    const type = this.#of(patches)
    const isApply = type === 'apply-patch+yaml'
    return {
      method,
      path: isApply && !url.includes('fieldManager') ? `${url}${url.includes('?') ? '&' : '?'}fieldManager=me` : url,
      contentType: `application/${type}`,
      body: type === 'json-patch+json' ? this.#steps() : this.#object(operation.apiVersion, operation.kind, path)
    }
  }

  /** Records the path of a created object, so that later requests can target it. */
  know(path: string): void {
    this.#known.push(path)
  }

  /** Usually returns the path of an object that exists. */
  #pathOf(template: string): string {
    const [collection = '', rest] = template.split('/{name}')
    const pattern = new RegExp(`^${collection.replace('{namespace}', '[^/]+')}/[^/]+$`)
    const known = rest === undefined || this.#odds(0.2) ? [] : this.#known.filter(path => pattern.test(path))
    if (known.length > 0) return this.#of(known) + rest
    return template.replace('{namespace}', this.#of(namespaces)).replace(/\{\w+\}/g, () => this.#of(names))
  }

  /** Returns a sample object, which is mutated half of the time. */
  #object(apiVersion: string, kind: string, path = ''): unknown {
    const own = bases.filter(base => base.apiVersion === apiVersion && base.kind === kind)
    const base: object = own.length === 0 ? { apiVersion, kind, metadata: {}, spec: {} } : this.#of(own)
    const { metadata } = base as ApiObject
    const [, namespace, named] = /^(?:.*\/namespaces\/([^/]+)\/|.*\/v\w+\/)[a-z]+\/?([^/]*)/.exec(path) ?? []
    const name = named || this.#of(names.slice(0, 6))
    const meta = { ...metadata, name, ...(namespace === undefined ? {} : { namespace }) }
    let sent: unknown = { ...base, metadata: meta }
    for (let changes = this.#odds(0.5) ? 0 : 1 + integerBelow(this.#random, 3); changes > 0; changes--)
      sent = this.#mutator.change(sent, {})
    return sent
  }

  #steps(): unknown {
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
      op: this.#of(['add', 'remove', 'replace', 'move', 'copy', 'test', 'grow']),
      path: this.#of(paths),
      from: this.#of(paths),
      value: this.#mutator.change({ a: 'b' }, {})
    }))
  }

  #odds = (chance: number): boolean => this.#random() < chance
  #of = <T>(choices: readonly T[]): T => choices[integerBelow(this.#random, choices.length)] as T
}
