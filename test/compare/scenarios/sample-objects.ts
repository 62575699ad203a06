// Builders for the objects that scenarios create.

import type { ObjectReader } from '../scenario-context.js'

export const container = (image: string, more: object = {}) => ({ name: 'c', image, ...more })

/** By default all pods select the same node, because each scheduler chooses randomly among equal nodes. */
export const podSpec = (image: string, more: object = {}) => ({
  nodeSelector: { 'kubernetes.io/hostname': 'a' },
  containers: [container(image)],
  ...more
})

export const pod = (name: string, spec: object = {}, metadata: object = {}) => ({
  metadata: { name, labels: { app: 'web' }, ...metadata },
  spec: podSpec('v1', spec)
})

export const template = (image: string, spec: object = {}) => ({
  metadata: { labels: { app: 'web' }, annotations: { note: 'of the template' } },
  spec: podSpec(image, spec)
})

/** A Deployment, ReplicaSet, StatefulSet or DaemonSet. */
export const workload = (spec: object = {}) => ({
  metadata: { name: 'web', labels: { team: 'red' }, annotations: { note: 'of the owner' } },
  spec: { selector: { matchLabels: { app: 'web' } }, template: template('v1'), ...spec }
})

/** The patch that gives a workload another image. */
export const image = (name: string) => ({ spec: { template: { spec: { containers: [container(name)] } } } })

export const jobSpec = (name: string, more: object = {}) => ({
  template: template(name, { restartPolicy: 'Never' }),
  ...more
})

export const service = (name: string, spec: object = {}) => ({
  metadata: { name },
  spec: { ports: [{ port: 80 }], ...spec }
})

export const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }

export const eviction = (name: string, more: object = {}) => ({
  apiVersion: 'policy/v1',
  kind: 'Eviction',
  metadata: { name },
  ...more
})

/** A ConfigMap that the objects at these paths own. */
export const ownedConfigMap =
  (name: string, owners: readonly string[], metadata: object = {}) =>
  async (read: ObjectReader) => {
    const ownerReferences = (await Promise.all(owners.map(read))).map(
      ({ apiVersion, kind, metadata: { name: ownerName, uid } }) => ({
        apiVersion,
        kind,
        name: ownerName,
        uid,
        blockOwnerDeletion: true
      })
    )
    return { metadata: { name, ownerReferences, ...metadata } }
  }

export const isGone = ({ code }: { readonly code?: number }): boolean => code === 404
