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
  type ApiResult,
  forEachPage,
  groupResource,
  isConflict,
  isNotFound,
  type Resource,
  resourcePath,
  resources
} from '../../client/index.js'
import type { StorageVersionMigration as Migration } from '../../kinds/index.js'
import { type Condition, isConditionTrue, type ObjectMeta, parseTime, setCondition } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { discover, isGroupIncomplete } from '../discovery.js'
import { updateCrdMigrationStatus } from './crd-status.js'

const controllerName = 'storage-version-migrator-controller'
const neededVerbs = ['update', 'patch', 'list']
/**
 * How long to wait for the resource to appear in discovery, since its CRD may be created together with the migration.
 */
const discoveryWaitMs = 60_000
const discoveryRetryMs = 5_000
const patchConcurrency = 16
const messageCharactersMax = 8_192 // Messages are truncated to fit in a condition.

export const storageVersionMigrator: ControllerDefinition = {
  name: controllerName,
  gate: 'StorageVersionMigrator',
  startTriggers: [{ resource: resources.storageVersionMigrations }],
  rateFactors: { qps: 20, burst: 100 },
  start: scope => new Migrator(scope)
}

const resourceKeyOf = ({ spec }: Migration): string =>
  groupResource({ group: spec?.resource?.group ?? '', plural: spec?.resource?.resource ?? '' })
const hasCondition = ({ status }: Migration, type: string): boolean => isConditionTrue(status?.conditions, type)
const isFinished = (migration: Migration): boolean =>
  hasCondition(migration, 'Succeeded') || hasCondition(migration, 'Failed')
const sortKeyOf = ({ metadata }: Migration): string => `${metadata.creationTimestamp} ${metadata.name}`

const trueCondition = (type: string, reason: string, message: string): Condition => ({
  type,
  status: 'True',
  reason,
  message: message.slice(0, messageCharactersMax)
})
const runningCondition = (detail = ''): Condition =>
  trueCondition('Running', 'MigrationRunning', `The migration is running${detail}`)
const finishedCondition = (type: 'Succeeded' | 'Failed', message: string): Condition =>
  trueCondition(type, `StorageVersionMigration${type}`, message)
const completedCondition: Condition = {
  type: 'Running',
  status: 'False',
  reason: 'MigrationCompleted',
  message: 'Migration completed'
}

class Migrator {
  readonly #scope: ControllerScope
  readonly #migrations
  readonly #queue

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    this.#migrations = scope.informer({ resource: resources.storageVersionMigrations })
    const enqueue = (migration: Migration): void => this.#queue.add(resourceKeyOf(migration))
    // A changed message alone does not trigger a sync. Otherwise an error whose text differs each time would be retried
    // without backoff.
    const progressKeyOf = (candidate: Migration): string =>
      [
        candidate.metadata.uid,
        hasCondition(candidate, 'Running'),
        isFinished(candidate),
        candidate.status?.resourceVersion
      ].join()
    const update = (old: Migration, latest: Migration): void => {
      if (progressKeyOf(old) !== progressKeyOf(latest)) for (const candidate of [old, latest]) enqueue(candidate)
    }
    this.#migrations.addHandler({ add: enqueue, update, delete: enqueue })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const migrations = [...this.#migrations.store.values()]
      .filter(candidate => resourceKeyOf(candidate) === key)
      .sort((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1))
    const migration =
      migrations.find(candidate => hasCondition(candidate, 'Running')) ??
      migrations.find(candidate => !isFinished(candidate))
    if (migration === undefined) return 'done'
    if (hasCondition(migration, 'Running') && !isFinished(migration)) return yield* this.#run(migration, key)
    const state = !isFinished(migration) ? 'Running' : hasCondition(migration, 'Succeeded') ? 'Succeeded' : 'Failed'
    if ((yield* updateCrdMigrationStatus(this.#scope, key, migration.metadata.name ?? '', state)) !== 'done')
      return 'retry'
    return yield* this.#updateStatus(migration, [state === 'Running' ? runningCondition() : completedCondition])
  }

  *#run(migration: Migration, key: string): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const fail = (message: string): Flow<ReconcileResult> =>
      this.#updateStatus(migration, [finishedCondition('Failed', message)])
    const group = migration.spec?.resource?.group ?? ''
    const discovery = yield* discover(client, candidate => candidate === group)
    const resource = discovery.resources.find(candidate => groupResource(candidate) === key)
    if (resource === undefined) {
      if (isGroupIncomplete(discovery, group)) return { blockedBy: discovery.failures[0]?.text ?? '' }
      const ageMs = ctx.clusterMs - (parseTime(migration.metadata.creationTimestamp ?? '') ?? 0)
      if (ageMs >= discoveryWaitMs) return yield* fail('resource does not exist in discovery')
      this.#queue.addAfter(key, discoveryRetryMs, 'cluster')
      return 'done'
    }
    const resourceText = `${group}/${resource.version}, Resource=${resource.plural}`
    if (!neededVerbs.every(verb => resource.verbs.includes(verb))) {
      return yield* fail(`resource "${resourceText}" does not support discovery operations: [${neededVerbs.join(' ')}]`)
    }
    if (migration.status?.resourceVersion) return yield* this.#rewriteObjects(migration, resource)
    const list = yield* client.list(resource, { limit: 1, heads: true })
    if (!list.ok) return yield* this.#reportTransientError(migration, list.error)
    const { resourceVersion = '' } = list.value.metadata
    if (/^[1-9]\d*$/.test(resourceVersion)) return yield* this.#updateStatus(migration, [], { resourceVersion })
    return yield* fail(
      `latest resourceVersion for ${resourceText} is not valid: resource version is not well formed: ${resourceVersion}`
    )
  }

  *#rewriteObjects(migration: Migration, resource: Resource): Flow<ReconcileResult> {
    const { client } = this.#scope
    // List all objects before patching any, because the continue token would expire during a long migration.
    const targets: PatchTarget[] = []
    const listed = yield* forEachPage(
      paging => client.list(resource, { ...paging, heads: true }),
      items => {
        for (const { metadata } of items)
          targets.push({ path: resourcePath(resource, metadata), resourceVersion: metadata.resourceVersion })
      }
    )
    if (!listed.ok) return yield* this.#reportTransientError(migration, listed.error)
    const pending = targets.filter(
      ({ resourceVersion }) => !(Number(resourceVersion) > Number(migration.status?.resourceVersion))
    )
    while (pending.length > 0) {
      if (this.#getLatest(migration) === undefined) return 'done'
      const results = yield* this.#scope.all(pending.splice(-patchConcurrency).map(target => this.#patch(target)))
      const errors = results.flatMap(result => (result.ok || isConflict(result) || isGone(result) ? [] : result.error))
      const [error] = errors
      if (error === undefined) continue
      const remainingText = `${pending.length + errors.length}/${targets.length}`
      if (error.retryable || error.code === 404)
        return yield* this.#reportTransientError(migration, error, `, ${remainingText} objects not yet migrated`)
      const failed = finishedCondition(
        'Failed',
        `${remainingText} not yet migrated. migration encountered unhandled error: ${error.message}`
      )
      return yield* this.#updateStatus(migration, [
        runningCondition(`, ${remainingText} objects not yet migrated`),
        failed
      ])
    }
    const verified = runningCondition(targets.length === 0 ? '' : `, ${targets.length} objects verified migrated`)
    return yield* this.#updateStatus(migration, [verified, finishedCondition('Succeeded', 'Migration completed')])
  }

  #patch({ path, resourceVersion }: PatchTarget): Flow<ApiResult<unknown>> {
    const options = { contentType: 'application/merge-patch+json', discardsBody: true } as const
    return this.#scope.client.call(
      'PATCH',
      `${path}?fieldManager=${controllerName}`,
      { metadata: { resourceVersion } },
      options
    )
  }

  *#reportTransientError(migration: Migration, { message }: ApiError, progress = ''): Flow<ReconcileResult> {
    yield* this.#updateStatus(migration, [runningCondition(`${progress}; transient error: ${message}`)])
    return { blockedBy: message }
  }

  /** Returns the latest cached version of the migration, or undefined if it has been deleted. */
  #getLatest({ metadata }: Migration): Migration | undefined {
    const latest = this.#migrations.store.get(metadata.name ?? '')
    return latest?.metadata.uid === metadata.uid ? latest : undefined
  }

  *#updateStatus(
    migration: Migration,
    changes: readonly Condition[],
    extraStatus: Migration['status'] = {}
  ): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const latest = this.#getLatest(migration)
    if (latest === undefined) return 'done'
    const conditions = changes.reduce(
      (accumulated, change) => setCondition(accumulated, change, ctx.clusterMs),
      latest.status?.conditions ?? []
    )
    return doneOrRetry(
      yield* client.updateStatus(resources.storageVersionMigrations, {
        ...latest,
        status: { ...latest.status, ...extraStatus, conditions }
      })
    )
  }
}

interface PatchTarget {
  readonly path: string
  readonly resourceVersion: ObjectMeta['resourceVersion']
}

/**
 * Returns whether the object was deleted. A NotFound error without an object name only means that the API version is no
 * longer served.
 */
const isGone = (result: ApiResult<unknown>): boolean =>
  !result.ok && isNotFound(result) && result.error.status.details?.name !== undefined
