// Finds the webhooks of an export that no pod can be created without. They are not restored, so their failure is a gap.

import type { ManifestObject } from '../manifests/index.js'
import type { PodWebhook } from './cluster-export.js'

/** The configurations have not been validated. A webhook at a URL does not fail with the cluster's nodes. */
export function findPodWebhooks(objects: readonly ManifestObject[]): PodWebhook[] {
  return objects
    .filter(({ kind }) => kind.endsWith('WebhookConfiguration'))
    .flatMap(({ webhooks }) => listOf(webhooks))
    .filter(({ failurePolicy, rules }) => failurePolicy !== 'Ignore' && listOf(rules).some(coversNewPods))
    .flatMap(({ name, clientConfig }) => {
      const service = clientConfig?.service
      if (!service) return []
      return { name: String(name), service: { namespace: String(service.namespace), name: String(service.name) } }
    })
}

const listOf = <T = ManifestObject>(value: unknown): T[] => (Array.isArray(value) ? value.filter(Boolean) : [])

const coversNewPods = ({ operations, resources }: ManifestObject): boolean =>
  listOf<string>(operations).some(operation => ['CREATE', '*'].includes(operation)) &&
  listOf<string>(resources).some(resource => ['pods', 'pods/binding', 'pods/*', '*', '*/*'].includes(resource))
