// The storage version migrator runs StorageVersionMigrations, one at a time for each resource. It combines three
// upstream controllers.
//
// It sends a no-op patch to each object, which makes the API server rewrite the object if its storage version or
// encryption key is outdated. A migration succeeds only when every object that is not newer than its
// `status.resourceVersion` has been patched, otherwise written, or deleted. Each sync takes one step and records it in
// the status, so a new leader can resume from there.

import type { Flow } from '../../../runtime/actor/index.js'
import {
  type ApiError,
  forEachPage,
  groupResource,
  isConflict,
  isNotFound,
  type Resource,
  type Result,
  resourcePath,
  resources
} from '../../client/index.js'
import type { StorageVersionMigration as Migration } from '../../kinds/index.js'
import { type Condition, isConditionTrue, type ObjectMeta, parseTime, setCondition } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { discover, isInDoubt } from '../discovery.js'
import { markDefinition } from './definition-status.js'

const name = 'storage-version-migrator-controller'
const neededVerbs = ['update', 'patch', 'list']
/** How long to wait for the resource to appear in discovery, since its CRD may be created together with the migration. */
const discoveryWaitMs = 60_000
const discoveryRetryMs = 5_000
const patchesAtOnce = 16
const messageCharactersMax = 8_192 // Messages are truncated to fit in a condition.

export const storageVersionMigrator: ControllerDefinition = {
  name,
  gate: 'StorageVersionMigrator',
  interests: [{ resource: resources.storageVersionMigrations }],
  needs: [],
  start: scope => new Migrator(scope)
}

const keyOf = ({ spec }: Migration): string => groupResource({ group: spec?.resource?.group ?? '', plural: spec?.resource?.resource ?? '' })
const is = ({ status }: Migration, type: string): boolean => isConditionTrue(status?.conditions, type)
const isOver = (migration: Migration): boolean => is(migration, 'Succeeded') || is(migration, 'Failed')
const rankOf = ({ metadata }: Migration): string => `${metadata.creationTimestamp} ${metadata.name}`

const condition = (type: string, reason: string, message: string): Condition => ({
  type,
  status: 'True',
  reason,
  message: message.slice(0, messageCharactersMax)
})
const running = (detail = ''): Condition => condition('Running', 'MigrationRunning', `The migration is running${detail}`)
const ended = (type: 'Succeeded' | 'Failed', message: string): Condition => condition(type, `StorageVersionMigration${type}`, message)
const completed: Condition = { type: 'Running', status: 'False', reason: 'MigrationCompleted', message: 'Migration completed' }

class Migrator {
  readonly #scope: ControllerScope
  readonly #migrations
  readonly #queue

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#migrations = scope.informer({ resource: resources.storageVersionMigrations })
    const again = (migration: Migration): void => this.#queue.add(keyOf(migration))
    // A changed message alone does not trigger a sync. Otherwise an error whose text differs each time would be retried
    // without backoff.
    const stepOf = (one: Migration): string => [one.metadata.uid, is(one, 'Running'), isOver(one), one.status?.resourceVersion].join()
    const update = (old: Migration, now: Migration): void => {
      if (stepOf(old) !== stepOf(now)) for (const one of [old, now]) again(one)
    }
    this.#migrations.addHandler({ add: again, update, delete: again })
  }

  *#reconcile(key: string): Flow<Reconciled> {
    const all = [...this.#migrations.store.values()].filter(one => keyOf(one) === key).sort((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1))
    const migration = all.find(one => is(one, 'Running')) ?? all.find(one => !isOver(one))
    if (migration === undefined) return 'done'
    if (is(migration, 'Running') && !isOver(migration)) return yield* this.#run(migration, key)
    const state = !isOver(migration) ? 'Running' : is(migration, 'Succeeded') ? 'Succeeded' : 'Failed'
    if ((yield* markDefinition(this.#scope, key, migration.metadata.name ?? '', state)) !== 'done') return 'retry'
    return yield* this.#write(migration, [state === 'Running' ? running() : completed])
  }

  *#run(migration: Migration, key: string): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const fail = (message: string): Flow<Reconciled> => this.#write(migration, [ended('Failed', message)])
    const group = migration.spec?.resource?.group ?? ''
    const discovery = yield* discover(client, one => one === group)
    const resource = discovery.resources.find(one => groupResource(one) === key)
    if (resource === undefined) {
      if (isInDoubt(discovery, group)) return { heldUp: discovery.failures[0]?.text ?? '' }
      const ageMs = ctx.clusterMs - (parseTime(migration.metadata.creationTimestamp ?? '') ?? 0)
      if (ageMs >= discoveryWaitMs) return yield* fail('resource does not exist in discovery')
      this.#queue.addAfter(key, discoveryRetryMs, 'cluster')
      return 'done'
    }
    const text = `${group}/${resource.version}, Resource=${resource.plural}`
    if (!neededVerbs.every(verb => resource.verbs.includes(verb))) {
      return yield* fail(`resource "${text}" does not support discovery operations: [${neededVerbs.join(' ')}]`)
    }
    if (migration.status?.resourceVersion) return yield* this.#rewrite(migration, resource)
    const list = yield* client.list(resource, { limit: 1, heads: true })
    if (!list.ok) return yield* this.#holdUp(migration, list.error)
    const { resourceVersion = '' } = list.value.metadata
    if (/^[1-9]\d*$/.test(resourceVersion)) return yield* this.#write(migration, [], { resourceVersion })
    return yield* fail(`latest resourceVersion for ${text} is not valid: resource version is not well formed: ${resourceVersion}`)
  }

  *#rewrite(migration: Migration, resource: Resource): Flow<Reconciled> {
    const { client } = this.#scope
    // List all objects before patching any, because the continue token would expire during a long migration.
    const all: Target[] = []
    const listed = yield* forEachPage(
      paging => client.list(resource, { ...paging, heads: true }),
      items => {
        for (const { metadata } of items) all.push({ path: resourcePath(resource, metadata), resourceVersion: metadata.resourceVersion })
      }
    )
    if (!listed.ok) return yield* this.#holdUp(migration, listed.error)
    const old = all.filter(({ resourceVersion }) => !(Number(resourceVersion) > Number(migration.status?.resourceVersion)))
    while (old.length > 0) {
      if (this.#present(migration) === undefined) return 'done'
      const results = yield* this.#scope.all(old.splice(-patchesAtOnce).map(target => this.#patch(target)))
      const errors = results.flatMap(result => (result.ok || isConflict(result) || isGone(result) ? [] : result.error))
      const [error] = errors
      if (error === undefined) continue
      const left = `${old.length + errors.length}/${all.length}`
      if (error.retryable || error.code === 404) return yield* this.#holdUp(migration, error, `, ${left} objects not yet migrated`)
      const failed = ended('Failed', `${left} not yet migrated. migration encountered unhandled error: ${error.message}`)
      return yield* this.#write(migration, [running(`, ${left} objects not yet migrated`), failed])
    }
    const verified = running(all.length === 0 ? '' : `, ${all.length} objects verified migrated`)
    return yield* this.#write(migration, [verified, ended('Succeeded', 'Migration completed')])
  }

  #patch({ path, resourceVersion }: Target): Flow<Result<unknown>> {
    const options = { contentType: 'application/merge-patch+json', isBlind: true } as const
    return this.#scope.client.call('PATCH', `${path}?fieldManager=${name}`, { metadata: { resourceVersion } }, options)
  }

  *#holdUp(migration: Migration, { message }: ApiError, progress = ''): Flow<Reconciled> {
    yield* this.#write(migration, [running(`${progress}; transient error: ${message}`)])
    return { heldUp: message }
  }

  /** Returns the latest cached version of the migration, or undefined if it has been deleted. */
  #present({ metadata }: Migration): Migration | undefined {
    const now = this.#migrations.store.get(metadata.name ?? '')
    return now?.metadata.uid === metadata.uid ? now : undefined
  }

  *#write(migration: Migration, changes: readonly Condition[], more: Migration['status'] = {}): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const now = this.#present(migration)
    if (now === undefined) return 'done'
    const conditions = changes.reduce((all, one) => setCondition(all, one, ctx.clusterMs), now.status?.conditions ?? [])
    return doneIf(
      yield* client.updateStatus(resources.storageVersionMigrations, { ...now, status: { ...now.status, ...more, conditions } })
    )
  }
}

interface Target {
  readonly path: string
  readonly resourceVersion: ObjectMeta['resourceVersion']
}

/**
 * Returns whether the object was deleted. A NotFound error without an object name only means that the API version is no
 * longer served.
 */
const isGone = (result: Result<unknown>): boolean => !result.ok && isNotFound(result) && result.error.status.details?.name !== undefined
