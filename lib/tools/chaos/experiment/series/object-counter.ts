// Counts the objects or components that pass a condition's tests, without a request to the API. So the count goes on
// while the API is overloaded or down, and adds nothing to its load.

import type { Resource } from '../../../../kubernetes/client/index.js'
import type { ApiService } from '../../../../kubernetes/kinds/index.js'
import { kabukiGroup, names } from '../../../../kubernetes/names/index.js'
import type { ExperimentApiClient } from '../api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, type Task } from '../cluster-interface.js'
import type { ConditionObserver } from '../condition-observer.js'
import {
  type ConditionItem,
  countPassing,
  type ExperimentCondition,
  type ObjectSelection
} from '../expected-condition.js'
import { selectionMatcherOf, storagePrefixOf } from '../stored-objects.js'

export interface CounterContext {
  readonly host: ExperimentHost
  readonly objects: ExperimentApiClient
  readonly observer: ConditionObserver
}

const isComputed = ({ group, plural }: Resource): boolean =>
  group === kabukiGroup || group.endsWith('metrics.k8s.io') || (group === '' && plural === 'componentstatuses')

/** Returns null while the store cannot be read. Throws an `ExperimentRunError` if there is nothing to count. */
export function* countItems(context: CounterContext, condition: ExperimentCondition): Task<number | null> {
  const { of: selection } = condition
  const items = 'parts' in selection ? yield* context.observer.select(condition) : yield* readStored(context, selection)
  return typeof items === 'object' ? countPassing(condition, items) : null
}

function* readStored({ host, objects }: CounterContext, selection: ObjectSelection): Task<ConditionItem[] | undefined> {
  const resource = objects.findResource(selection.resource)
  if (resource === undefined)
    throw new ExperimentRunError(
      `the cluster has no resource ${selection.resource}: \`kubectl api-resources\` lists them`
    )
  if (isComputed(resource)) throw new ExperimentRunError(`${resource.plural} are not stored, so they cannot be counted`)
  const stored = yield* awaitResult(host.storedObjects(storagePrefixOf(resource)))
  if (stored?.length === 0 && (yield* isAggregated(host, resource)))
    throw new ExperimentRunError(`${resource.plural} belong to an aggregated API, so they cannot be counted`)
  return stored?.filter(selectionMatcherOf(resource, selection))
}

function* isAggregated(host: ExperimentHost, { group }: Resource): Task<boolean> {
  if (Object.values(names).some(row => row.group === group)) return false
  const stored = (yield* awaitResult(host.storedObjects(storagePrefixOf(names.apiServices)))) ?? []
  return (stored as readonly Partial<ApiService>[]).some(({ spec }) => spec?.group === group && Boolean(spec.service))
}
