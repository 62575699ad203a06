// Finds a deadlock that simulated pods hide, because they start without their volumes: the operator waits for a pod,
// and the pod waits for a Secret or ConfigMap that the operator creates afterwards.

import type { ApiObject } from '../../../../kubernetes/object/index.js'
import type { StepSample } from '../fault-free-reference.js'

interface Volume {
  readonly secret?: { readonly secretName: string; readonly optional?: boolean }
  readonly configMap?: { readonly name: string; readonly optional?: boolean }
}

interface Pod extends ApiObject {
  readonly spec: { readonly volumes?: readonly Volume[] }
  readonly status?: { readonly phase?: string }
}

const requiredSourcesOf = ({ spec }: Pod): string[] =>
  (spec.volumes ?? []).flatMap(({ secret, configMap }) => [
    ...(secret && !secret.optional ? [`Secret ${secret.secretName}`] : []),
    ...(configMap && !configMap.optional ? [`ConfigMap ${configMap.name}`] : [])
  ])

export function describeLateMount({ normalized, step }: StepSample): string | undefined {
  const podsBySource = new Map<string, Pod>()
  for (const { type, object, revision } of step.changes) {
    const { kind, metadata } = object
    if (kind === 'Pod' && (object as Pod).status?.phase === 'Running')
      for (const source of requiredSourcesOf(object as Pod))
        podsBySource.set(`${metadata.namespace} ${source}`, object as Pod)
    const pod = podsBySource.get(`${metadata.namespace} ${kind} ${metadata.name}`)
    if (pod !== undefined && type === 'created' && normalized.requestAtRevision(revision) !== undefined)
      return `${normalized.names.key(pod)} cannot start without ${normalized.names.key(object)}, which the operator creates only after the pod runs`
  }
  return undefined
}
