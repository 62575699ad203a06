// Says what no export shows, and what kabuki assumes instead.

import { firstNames } from '../../../runtime/std/index.js'
import type { ClusterExport } from '../../exports/index.js'

const listedNamesMax = 4

export function describeAssumptions({ objects, kinds, usageSummary }: ClusterExport): string[] {
  const pods = objects.filter(({ kind }) => kind === 'Pod')
  const namespaces = [...new Set(pods.map(({ metadata }) => String(metadata.namespace)))].sort()
  const hasWebhooks = kinds.some(kind => kind.endsWith('WebhookConfiguration'))
  return [
    'No controller deletes or replaces a lost Node. If your cloud does, pods return sooner, also those of StatefulSets.',
    'A drained node returns at once.',
    'The scheduler and the controllers have their default settings.',
    'A pod becomes Ready whether or not others are, such as its database, DNS or a storage driver.',
    ...(usageSummary === undefined
      ? []
      : ['The usage of a lost pod moves neither to its replacement nor to other pods.']),
    ...(hasWebhooks ? [] : ['No webhook rejects a new pod. To check that, export the webhook configurations.']),
    ...(kinds.includes('ResourceQuota') ? [] : ['No quota limits a namespace.']),
    ...(pods.length === 0 ? [] : [`Only the pods of ${firstNames(namespaces, listedNamesMax)} take room on the nodes.`])
  ]
}
