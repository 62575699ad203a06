// DaemonSets, which must run a pod on every node.

import { resources } from '../../../../../kubernetes/client/index.js'
import type { DaemonSet } from '../../../../../kubernetes/kinds/index.js'
import { podTemplateOf } from '../user-objects.js'
import {
  describeMismatch,
  formatSortedNames,
  imagePatch,
  type ManagedKind,
  randomImage,
  readyUpdatedPods
} from './managed-kind.js'

export const daemonSets: ManagedKind<DaemonSet> = {
  resource: resources.daemonSets,
  name: 'everywhere',
  make: (app, randomBelow) => ({
    spec: { selector: { matchLabels: { app } }, template: podTemplateOf(app, randomImage(randomBelow)) }
  }),
  patch: randomBelow => imagePatch(randomImage(randomBelow)),
  findProblems: (set, { nodes, pods }) => [
    ...describeMismatch(
      set,
      formatSortedNames(readyUpdatedPods(pods, set).map(({ spec }) => spec.nodeName)),
      formatSortedNames(nodes.map(({ metadata }) => metadata.name))
    ),
    ...describeMismatch(set, `${set.status?.numberAvailable ?? 0} available`, `${nodes.length} available`)
  ]
}
