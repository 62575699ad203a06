// Lists the fields that Kubernetes does not allow to change, and the objects that are usually retained. An operator
// could apply such a change only by deleting the object.

import type { ApiObject } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import type { StateDifference } from '../oracle.js'

const immutablePathsByKind: Readonly<Record<string, RegExp>> = {
  Pod: /^\.spec\./,
  Job: /^\.spec\.(template|selector|completion|podFailurePolicy|successPolicy)/,
  StatefulSet: /^\.spec\.(selector|serviceName|volumeClaimTemplates|podManagementPolicy)/,
  Deployment: /^\.spec\.selector/,
  DaemonSet: /^\.spec\.selector/,
  Service: /^\.spec\.(clusterIP|loadBalancerClass|ipFamilies)/,
  PersistentVolumeClaim: /^\.spec/,
  Secret: /^\.type$/,
  RoleBinding: /^\.roleRef/,
  ClusterRoleBinding: /^\.roleRef/
}

export function isImmutableField(object: ApiObject, { path = '', expected, actual }: StateDifference): boolean {
  // The image of a pod's container can change, but containers cannot be added or removed.
  if (object.kind === 'Pod' && /ontainers\[[^\]]*\]\.image$/.test(path))
    return expected === undefined || actual === undefined
  if ((object as { immutable?: unknown }).immutable === true) return /^\.(data|binaryData|immutable)/.test(path)
  return getOwn(immutablePathsByKind, object.kind)?.test(path) === true
}

/** Returns why an object may stay although the spec no longer asks for it. */
export function retentionReasonOf({
  kind,
  status
}: ApiObject & { readonly status?: { readonly phase?: string } }): string | undefined {
  if (kind === 'PersistentVolumeClaim') return 'Claims are usually kept, because they hold data.'
  return kind === 'Job' || (kind === 'Pod' && status?.phase === 'Succeeded')
    ? 'Finished work is usually kept as a record.'
    : undefined
}
