// StatefulSets, some of which give each pod a claim that outlives it.

import { resources } from '../../../../../kubernetes/client/index.js'
import type { StatefulSet } from '../../../../../kubernetes/kinds/index.js'
import { podTemplateOf } from '../user-objects.js'
import {
  describeMismatch,
  formatSortedNames,
  imagePatch,
  type ManagedKind,
  randomImage,
  readyUpdatedPods
} from './managed-kind.js'

const replicasMax = 4
const claim = {
  metadata: { name: 'data' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } }
}

export const statefulSets: ManagedKind<StatefulSet> = {
  resource: resources.statefulSets,
  name: 'named',
  make: (app, randomBelow) => ({
    spec: {
      replicas: randomBelow(replicasMax),
      serviceName: app,
      podManagementPolicy: randomBelow(2) === 0 ? 'OrderedReady' : 'Parallel',
      selector: { matchLabels: { app } },
      template: podTemplateOf(app, randomImage(randomBelow)),
      ...(randomBelow(2) === 0 ? {} : { volumeClaimTemplates: [claim] })
    }
  }),
  patch: randomBelow =>
    randomBelow(2) === 0 ? { spec: { replicas: randomBelow(replicasMax) } } : imagePatch(randomImage(randomBelow)),
  findProblems(set, { pods }) {
    const { replicas = 1 } = set.spec
    const expectedNames = Array.from({ length: replicas }, (_, ordinal) => `${set.metadata.name}-${ordinal}`)
    return [
      ...describeMismatch(
        set,
        formatSortedNames(readyUpdatedPods(pods, set).map(({ metadata }) => metadata.name)),
        formatSortedNames(expectedNames)
      ),
      ...describeMismatch(set, `${set.status?.availableReplicas ?? 0} available`, `${replicas} available`)
    ]
  }
}
