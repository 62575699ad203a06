// Records the state of a storage version migration in the status of the affected CustomResourceDefinition.
//
// Old versions are removed from `status.storedVersions` only if the migration succeeded and the CRD's spec did not
// change while it ran.

import type { Flow } from '../../../runtime/actor/index.js'
import { resourcePath } from '../../client/index.js'
import type { CustomResourceDefinition } from '../../kinds/index.js'
import { names } from '../../names/index.js'
import { findCondition, formatTime } from '../../object/index.js'
import { type ControllerScope, doneOrRetry, type ReconcileResult } from '../controller-framework.js'

const migratingConditionType = 'StorageMigrating'

/** Sets the CRD's StorageMigrating condition. Does nothing if no CRD has that name. */
export function* updateCrdMigrationStatus(
  { client, ctx }: ControllerScope,
  name: string,
  migration: string,
  state: 'Running' | 'Succeeded' | 'Failed'
): Flow<ReconcileResult> {
  const path = resourcePath(names.customResourceDefinitions, { name })
  const read = yield* client.call<CustomResourceDefinition>('GET', path)
  if (!read.ok) return doneOrRetry(read)
  const { apiVersion, kind, metadata, spec, status } = read.value
  const { generation, resourceVersion } = metadata
  const existing = findCondition(status?.conditions, migratingConditionType)
  // The final state must be written only once, because it overwrites the `observedGeneration` from the start of the
  // migration.
  if (state !== 'Running' && existing?.status === 'False') return 'done'
  const isMigrated = state === 'Succeeded' && existing?.observedGeneration === generation
  const outcome = isMigrated
    ? 'and the stored versions have been updated'
    : 'but the stored versions have not been updated due to a generation mismatch'
  const messages = {
    Running: `Migration ${migration} is running`,
    Succeeded: `The migration has succeeded ${outcome}`,
    Failed: 'The migration has failed'
  }
  const condition = {
    type: migratingConditionType,
    status: state === 'Running' ? 'True' : 'False',
    reason: `Migration${state}`,
    message: messages[state],
    lastTransitionTime: formatTime(ctx.clusterMs),
    observedGeneration: generation
  }
  // Always include `storedVersions`. A server-side apply without it would remove the value that an earlier migration
  // applied.
  const storedVersions = isMigrated
    ? spec.versions?.filter(({ storage }) => storage).map(version => version.name)
    : status?.storedVersions
  const applied = {
    apiVersion,
    kind,
    metadata: { name, resourceVersion },
    status: { conditions: [condition], storedVersions }
  }
  const query = 'fieldManager=migration-runner-controller&force=true'
  return doneOrRetry(
    yield* client.call('PATCH', `${path}/status?${query}`, applied, {
      contentType: 'application/apply-patch+yaml',
      discardsBody: true
    })
  )
}
