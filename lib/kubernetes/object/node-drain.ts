// Decides which pods a drain evicts, as `kubectl drain` does, and builds the request that evicts one.

import type { ApiObject } from './api-object.js'
import { controllerOf } from './owner-references.js'

/** DaemonSet pods and static pods are skipped, because they would be recreated immediately. */
export const isDrained = (pod: ApiObject): boolean =>
  controllerOf(pod)?.kind !== 'DaemonSet' && pod.metadata.annotations?.['kubernetes.io/config.mirror'] === undefined

/** The precondition spares a new pod with the same name. */
export const evictionOf = ({
  metadata: { namespace, name, uid }
}: ApiObject): { readonly path: string; readonly body: object } => ({
  path: `/api/v1/namespaces/${namespace}/pods/${name}/eviction`,
  body: {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } }
  }
})
