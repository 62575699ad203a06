// Names and classifies the entries of a cluster's request history, for plans and fault rules.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'

type About = Pick<HistoryEntry, 'apiGroup' | 'resource' | 'subresource'>

/** The user that applies the steps. */
export const stepsUser = 'kubernetes-admin'

/** `statefulsets.apps`. */
export const resourceOf = ({ resource, apiGroup }: About): string => (apiGroup === '' ? resource : `${resource}.${apiGroup}`)

/** `statefulsets.apps/status`. */
export const targetOf = (entry: About): string => `${resourceOf(entry)}${entry.subresource === '' ? '' : `/${entry.subresource}`}`

/** `statefulsets`, `statefulsets.status`: short, for ids. */
export const shortResource = (target: string): string => target.replace(/\.[^/]*/, '').replace('/', '.')

/** Leases and events come and go whatever the operator does to its objects. */
export const isBackground = ({ resource, apiGroup }: About): boolean =>
  (resource === 'leases' && apiGroup === 'coordination.k8s.io') || (resource === 'events' && ['', 'events.k8s.io'].includes(apiGroup))

/** `default/web`, or `web` without a namespace. */
export const objectName = (namespace: string, name: string): string => [namespace, name].filter(part => part !== '').join('/')
