// One edit of an object, from reading it to sending the patch, or the recreation of a deleted one. Both ask before they
// overwrite what the user has not seen. This code is loaded when the user first clicks *Edit* or *Recreate*.
//
// A running cluster's object comes from its API server. A simulation's comes from its records, which hide nothing,
// because a request that is not an action would change the run.

import type { ApiObject, JsonObject, Schema, Schemas } from '../../../../../kubernetes/object/index.js'
import { firstNames, getOwn } from '../../../../../runtime/std/index.js'
import type { TracedObject } from '../../../../../runtime/trace/index.js'
import { describeObjectKey, readAction } from '../../../actions/index.js'
import { findOverwrittenFields, formatForEditing, planEdit, readObjects } from '../../../manifests/index.js'
import { toManifest, yamlOf } from '../../../views/index.js'
import type { DashboardState, Notice } from '../../dashboard-state.js'
import { fetchFromCluster } from '../../live-source.js'
import { performOnce } from '../../pending-actions.js'

export interface EditResult extends Notice {
  /** If this is set, the edit was not sent, because it would undo newer changes of these fields or objects. */
  readonly overwritten?: readonly string[]
}

/** A controller may write the status between the last read and the patch. */
const attemptsMax = 5
const conflictPattern = /the object has been modified/
const namedFieldsMax = 5

export class Edit {
  readonly text: string
  readonly #dashboard: DashboardState
  readonly #key: string
  readonly #original: ApiObject
  readonly #schemas: Schemas

  static async start(dashboard: DashboardState, key: string): Promise<Edit> {
    const [original, schemas] = await Promise.all([readObject(dashboard, key), loadSchemas(dashboard)])
    return new Edit(dashboard, key, original, schemas)
  }

  private constructor(dashboard: DashboardState, key: string, original: ApiObject, schemas: Schemas) {
    this.#dashboard = dashboard
    this.#key = key
    this.#original = original
    this.#schemas = schemas
    this.text = formatForEditing(original)
  }

  /** `accepted` has the fields whose newer changes the user has agreed to overwrite. */
  async apply(text: string, accepted: readonly string[]): Promise<EditResult | undefined> {
    const patch = planEdit(this.#original, text, this.#schemas)
    if (typeof patch === 'string') return { text: patch, isError: true }
    if (Object.keys(patch).length === 0) return { text: 'You made no changes.', isError: false }
    for (let attempt = 1; ; attempt++) {
      const result = await this.#send(patch, accepted)
      if (attempt === attemptsMax || !conflictPattern.test(result?.text ?? '')) return result
    }
  }

  async #send(patch: JsonObject, accepted: readonly string[]): Promise<EditResult | undefined> {
    const current = await readObject(this.#dashboard, this.#key)
    const overwritten = findOverwrittenFields(this.#original, current, patch, this.#schemas)
    if (overwritten.some(path => !accepted.includes(path))) return warnOf(overwritten)
    // A simulation's patch is replayed in forks and experiments, where the object has other versions.
    const sent = isLive(this.#dashboard) ? withPrecondition(patch, current) : patch
    const action = readAction({ action: 'edit', key: this.#key, patch: sent })
    return typeof action === 'string' ? { text: action, isError: true } : performOnce(this.#dashboard, action)
  }
}

export class Recreation {
  readonly text: string
  readonly #dashboard: DashboardState
  /** The part of a store key that precedes the namespace and the name. */
  readonly #prefix: string
  readonly #deleted: TracedObject

  constructor(dashboard: DashboardState, key: string, deleted: TracedObject) {
    this.#dashboard = dashboard
    this.#prefix = key.slice(0, -pathOf(deleted.metadata).length)
    this.#deleted = deleted
    this.text = yamlOf(toManifest(deleted))
  }

  /** `accepted` has the UIDs of the objects that the user has agreed to overwrite. */
  async apply(text: string, accepted: readonly string[]): Promise<EditResult | undefined> {
    const objects = readObjects(text)
    if (typeof objects === 'string') return { text: objects, isError: true }
    const [object] = objects
    if (object?.kind !== this.#deleted.kind || objects.length > 1)
      return {
        text: `The text must contain exactly one ${this.#deleted.kind}. For other objects, use Apply.`,
        isError: true
      }
    const { name, namespace = 'default' } = object.metadata
    const key = this.#prefix + pathOf({ name, namespace: this.#deleted.metadata.namespace && namespace })
    const uid = await this.#findUid(key)
    if (uid === undefined || accepted.includes(uid)) return performOnce(this.#dashboard, { action: 'apply', text })
    const question = `${describeObjectKey(key)} exists again. Do you want to overwrite it? Nothing was changed.`
    return { text: question, isError: true, overwritten: [uid] }
  }

  /** The records of a running cluster lag behind its API server, but they also work during an outage. */
  async #findUid(key: string): Promise<string | undefined> {
    const dashboard = this.#dashboard
    const object = await readObject(dashboard, key).catch(() =>
      isLive(dashboard) ? dashboard.history.objectAt(key, dashboard.history.untilUs) : undefined
    )
    return object?.metadata.uid as string | undefined
  }
}

const pathOf = ({ name, namespace }: { readonly name: string; readonly namespace?: string | undefined }): string =>
  namespace === undefined ? name : `${namespace}/${name}`

const isLive = ({ source }: DashboardState): boolean => source.kind === 'live'

const warnOf = (overwritten: readonly string[]): EditResult => ({
  text: `Your edit would undo a newer change of ${firstNames(overwritten, namedFieldsMax)}. Nothing was changed.`,
  isError: true,
  overwritten
})

/** A version that the user has typed remains the precondition, as with kubectl. */
function withPrecondition(patch: JsonObject, current: ApiObject): object {
  const metadata = patch.metadata as JsonObject | undefined
  const resourceVersion = metadata?.resourceVersion ?? current.metadata.resourceVersion
  return { ...patch, metadata: { ...metadata, resourceVersion } }
}

async function readObject(dashboard: DashboardState, key: string): Promise<ApiObject> {
  if (isLive(dashboard)) return JSON.parse(await fetchFromCluster('object', { key }))
  const object = dashboard.history.objectAt(key, dashboard.displayedUs.value)
  if (!object) throw new Error(`${describeObjectKey(key)} no longer exists.`)
  return object as ApiObject
}

async function loadSchemas(dashboard: DashboardState): Promise<Schemas> {
  const response = await fetch(isLive(dashboard) ? 'schemas' : 'schemas.json').catch(() => undefined)
  if (response?.ok !== true) throw new Error('The schemas of the API could not be loaded. Try again.')
  const table: Readonly<Record<string, Schema>> = await response.json()
  return { get: name => getOwn(table, name) }
}
