// Definition status: what a CustomResourceDefinition says of the migration of its objects.
//
// Guarantee: old versions leave `status.storedVersions` only after a migration that succeeded while the definition's spec stayed the same.

import type { Flow } from '../../../runtime/actor/index.js'
import { resourcePath } from '../../client/index.js'
import type { CustomResourceDefinition } from '../../kinds/index.js'
import { names } from '../../names/index.js'
import { findCondition, formatTime } from '../../object/index.js'
import { type ControllerScope, doneIf, type Reconciled } from '../controller.js'

const type = 'StorageMigrating'

/** Does nothing if no definition has that name. */
export function* markDefinition(
  { client, ctx }: ControllerScope,
  name: string,
  migration: string,
  state: 'Running' | 'Succeeded' | 'Failed'
): Flow<Reconciled> {
  const path = resourcePath(names.customResourceDefinitions, { name })
  const read = yield* client.call<CustomResourceDefinition>('GET', path)
  if (!read.ok) return doneIf(read)
  const { apiVersion, kind, metadata, spec, status } = read.value
  const { generation, resourceVersion } = metadata
  const mark = findCondition(status?.conditions, type)
  // The end is written once: it replaces the generation at which the migration began.
  if (state !== 'Running' && mark?.status === 'False') return 'done'
  const isMigrated = state === 'Succeeded' && mark?.observedGeneration === generation
  const outcome = isMigrated
    ? 'and the stored versions have been updated'
    : 'but the stored versions have not been updated due to a generation mismatch'
  const messages = {
    Running: `Migration ${migration} is running`,
    Succeeded: `The migration has succeeded ${outcome}`,
    Failed: 'The migration has failed'
  }
  const condition = {
    type,
    status: state === 'Running' ? 'True' : 'False',
    reason: `Migration${state}`,
    message: messages[state],
    lastTransitionTime: formatTime(ctx.clusterMs),
    observedGeneration: generation
  }
  // An apply that left them out would remove the versions that an earlier migration wrote.
  const storedVersions = isMigrated ? spec.versions?.filter(({ storage }) => storage).map(version => version.name) : status?.storedVersions
  const applied = { apiVersion, kind, metadata: { name, resourceVersion }, status: { conditions: [condition], storedVersions } }
  const query = 'fieldManager=migration-runner-controller&force=true'
  return doneIf(
    yield* client.call('PATCH', `${path}/status?${query}`, applied, { contentType: 'application/apply-patch+yaml', isBlind: true })
  )
}
