// Applies YAML or JSON objects in order, like `kubectl apply --server-side`, and deletes objects.
//
// If the text cannot be parsed, nothing is applied. The first object that the API rejects stops the rest, and the result lists what was
// applied.

import { type ApiClient, isNotFound, type Resource } from '../../kubernetes/client/index.js'
import { isManifest, objectsIn, readDocuments } from '../../kubernetes/yaml/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { firstNames } from '../../runtime/std/index.js'

/** The outcome of an action, with a message for the user. */
export interface Answer {
  readonly ok: boolean
  readonly text: string
}

export interface Reference {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
}

const objectsMax = 1000
const namespaceDefault = 'default'

export function* applyText(api: ApiClient, text: string): Flow<Answer> {
  const objects = readObjects(text)
  if (typeof objects === 'string') return { ok: false, text: objects }
  const applied: string[] = []
  for (const object of objects) {
    const found = yield* resourceOf(api, object)
    const at = { name: object.metadata.name, namespace: object.metadata.namespace ?? namespaceDefault }
    const answer = typeof found === 'string' ? found : yield* api.patch(found, at, object, { type: 'apply', force: true })
    const fault = typeof answer === 'string' ? answer : answer.ok ? undefined : answer.error.message
    if (fault !== undefined) {
      const before = applied.length === 0 ? '' : ` Before this error, ${listed(applied)}.`
      return { ok: false, text: `${nameOf(object)}: ${fault}.${before}` }
    }
    applied.push(nameOf(object))
  }
  return { ok: true, text: `${listed(applied)}.` }
}

/** Requests the deletion of the object and its dependents. The object may continue to exist for a while. */
export function* removeObject(api: ApiClient, object: Reference): Flow<Answer> {
  const found = yield* resourceOf(api, object)
  if (typeof found === 'string') return { ok: false, text: found }
  const answer = yield* api.delete(found, object.metadata, { propagationPolicy: 'Background' })
  if (answer.ok) return { ok: true, text: `${nameOf(object)} was deleted.` }
  return { ok: false, text: isNotFound(answer) ? `${nameOf(object)} was already deleted.` : `${nameOf(object)}: ${answer.error.message}.` }
}

export const nameOf = ({ kind, metadata }: Reference): string => `${kind} ${metadata.name}`

function listed(names: readonly string[]): string {
  const shown = firstNames(names, names.length > 4 ? 3 : 4)
  return `${shown} ${names.length === 1 ? 'was' : 'were'} applied`
}

// Parsing

/** Returns the objects from all documents and lists in the text, or an error message. */
export function readObjects(text: string): readonly Reference[] | string {
  let objects: readonly unknown[]
  try {
    objects = objectsIn(readDocuments(text))
  } catch (error) {
    return `The text is not valid YAML: ${(error as Error).message.replace(/^yaml: |:$/g, '')}.`
  }
  if (objects.length > objectsMax) return `The text has ${objects.length} objects, and the limit is ${objectsMax}.`
  const at = objects.findIndex(object => !isManifest(object) || typeof (object.metadata.namespace ?? '') !== 'string')
  if (at >= 0) return `Object ${at + 1} needs apiVersion, kind and metadata.name.`
  return objects.length === 0 ? 'The text contains no objects.' : (objects as readonly Reference[])
}

// Discovery

interface Discovered {
  readonly resources: readonly { readonly name: string; readonly kind: string; readonly namespaced: boolean }[]
}

/** Looks up the kind through API discovery on every call, because kinds can be added and removed. */
export function* resourceOf(api: ApiClient, { apiVersion, kind }: Reference): Flow<Resource | string> {
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  const unknown = `this cluster has no kind ${kind} in ${apiVersion}`
  const parts = [group, version].filter(part => part !== '').map(encodeURIComponent)
  const found = yield* api.call<Discovered>('GET', `${group === '' ? '/api' : '/apis'}/${parts.join('/')}`)
  if (!found.ok) return isNotFound(found) ? unknown : found.error.message
  const one = found.value.resources.find(({ name, kind: its }) => its === kind && !name.includes('/'))
  return one === undefined ? unknown : { group, version, kind, plural: one.name, namespaced: one.namespaced }
}
