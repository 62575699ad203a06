// Applies an object that other objects depend on.

import type { Client, KubernetesObject } from './client.js'

/** For a CustomResourceDefinition, this waits until the kind is served. */
export async function applyPrerequisite(client: Client, object: KubernetesObject): Promise<void> {
  await client.apply(object)
  if (object.kind === 'CustomResourceDefinition') await client.until(object, crd => crd?.status?.conditions?.some(isEstablished))
}

const isEstablished = ({ type, status }: { type: string; status: string }): boolean => type === 'Established' && status === 'True'
