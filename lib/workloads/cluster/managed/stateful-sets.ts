// StatefulSets, some of which give each pod a claim that outlives it.

import { resources } from '../../../kubernetes/client/index.js'
import type { StatefulSet } from '../../../kubernetes/kinds/index.js'
import { podTemplateOf } from '../user-objects.js'
import { changedImage, differing, goodPods, imageOf, type ManagedKind, sorted } from './managed-kind.js'

const replicasMax = 4
const claim = { metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } } }

export const statefulSets: ManagedKind<StatefulSet> = {
  resource: resources.statefulSets,
  name: 'named',
  make: (app, below) => ({
    spec: {
      replicas: below(replicasMax),
      serviceName: app,
      podManagementPolicy: below(2) === 0 ? 'OrderedReady' : 'Parallel',
      selector: { matchLabels: { app } },
      template: podTemplateOf(app, imageOf(below)),
      ...(below(2) === 0 ? {} : { volumeClaimTemplates: [claim] })
    }
  }),
  patch: below => (below(2) === 0 ? { spec: { replicas: below(replicasMax) } } : changedImage(imageOf(below))),
  missing(set, { pods }) {
    const { replicas = 1 } = set.spec
    const wanted = Array.from({ length: replicas }, (_, ordinal) => `${set.metadata.name}-${ordinal}`)
    return [
      ...differing(set, sorted(goodPods(pods, set).map(({ metadata }) => metadata.name)), sorted(wanted)),
      ...differing(set, `${set.status?.availableReplicas ?? 0} available`, `${replicas} available`)
    ]
  }
}
