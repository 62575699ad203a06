// The StatefulSet of a database, for the test operators that manage volumes. It has no planted bugs.

import { type List, pathOf, requestJson, type StoredObject } from './api.js'
import { containers, type Database, repair } from './operator-framework.js'

export function statefulSetOf({ metadata: { name }, spec: { replicas, storage } }: Database, podSpec: object = {}) {
  const labels = { database: name }
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } }
  }
  const template = { metadata: { labels }, spec: { containers, terminationGracePeriodSeconds: 0, ...podSpec } }
  const spec = { replicas, selector: { matchLabels: labels }, template, volumeClaimTemplates: [claim] }
  return { metadata: { name }, spec }
}

export type SetSpec = ReturnType<typeof statefulSetOf>['spec']

export const storageOf = ({ spec }: StoredObject<SetSpec>): string =>
  spec.volumeClaimTemplates[0].spec.resources.requests.storage

export async function expandClaims({ metadata: { namespace, name }, spec: { storage } }: Database): Promise<void> {
  const { items } = await requestJson<List>(
    'GET',
    `${pathOf('persistentvolumeclaims', namespace)}?labelSelector=database=${name}`
  )
  for (const claim of items)
    await repair('persistentvolumeclaims', claim, { metadata: {}, spec: { resources: { requests: { storage } } } })
}
