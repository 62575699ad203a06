// Names and classifies the entries of a cluster's request history, for plans and fault rules.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'

type ResourceRef = Pick<HistoryEntry, 'apiGroup' | 'resource' | 'subresource'>

/** The user that applies the steps. */
export const stepsUser = 'kubernetes-admin'

/** Returns the resource with its API group, for example `statefulsets.apps`. */
export const qualifiedResourceOf = ({ resource, apiGroup }: ResourceRef): string =>
  apiGroup === '' ? resource : `${resource}.${apiGroup}`

/** Returns the resource with its API group and subresource, for example `statefulsets.apps/status`. */
export const resourceWithSubresource = (entry: ResourceRef): string =>
  `${qualifiedResourceOf(entry)}${entry.subresource === '' ? '' : `/${entry.subresource}`}`

/** Drops the API group, for use in plan ids. Examples of the result are `statefulsets` and `statefulsets.status`. */
export const shortResource = (target: string): string => target.replace(/\.[^/]*/, '').replace('/', '.')

/**
 * Requests for Leases and Events are background traffic. They occur regardless of what the operator does to its
 * objects.
 */
export const isBackgroundRequest = ({ resource, apiGroup }: ResourceRef): boolean =>
  (resource === 'leases' && apiGroup === 'coordination.k8s.io') ||
  (resource === 'events' && ['', 'events.k8s.io'].includes(apiGroup))

/** Returns a name such as `default/web`, or just `web` if there is no namespace. */
export const namespacedName = (namespace: string, name: string): string =>
  [namespace, name].filter(part => part !== '').join('/')
