// DaemonSets, which must run a pod on every node.

import { resources } from '../../../kubernetes/client/index.js'
import type { DaemonSet } from '../../../kubernetes/kinds/index.js'
import { podTemplateOf } from '../user-objects.js'
import { changedImage, differing, goodPods, imageOf, type ManagedKind, sorted } from './managed-kind.js'

export const daemonSets: ManagedKind<DaemonSet> = {
  resource: resources.daemonSets,
  name: 'everywhere',
  make: (app, below) => ({ spec: { selector: { matchLabels: { app } }, template: podTemplateOf(app, imageOf(below)) } }),
  patch: below => changedImage(imageOf(below)),
  missing: (set, { nodes, pods }) => [
    ...differing(set, sorted(goodPods(pods, set).map(({ spec }) => spec.nodeName)), sorted(nodes.map(({ metadata }) => metadata.name))),
    ...differing(set, `${set.status?.numberAvailable ?? 0} available`, `${nodes.length} available`)
  ]
}
