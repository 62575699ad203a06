// Reads and applies the objects that a cluster or a program needs before it starts.

import { versionVariable } from '../kubernetes/feature-gates/index.js'
import { type Manifest, requireObjects } from '../tools/manifests/index.js'
import { describeSource, ManifestReader } from '../tools/manifests/node/index.js'
import type { Client, KubernetesObject } from './client.js'

/** For a CustomResourceDefinition, this waits until the kind is served. */
export async function applyPrerequisite(client: Client, object: KubernetesObject): Promise<void> {
  await client.apply(object)
  if (object.kind === 'CustomResourceDefinition')
    await client.until(object, crd => crd?.status?.conditions?.some(isEstablished))
}

const isEstablished = ({ type, status }: { type: string; status: string }): boolean =>
  type === 'Established' && status === 'True'

/** Throws an Error that names the option and the file. */
export function readPrerequisites(option: string, source: string, reader: ManifestReader): readonly Manifest[] {
  try {
    return requireObjects(reader.read(source, { isProjectPart: true }), describeSource(source))
  } catch (error) {
    throw new Error(`${option}: ${(error as Error).message}`)
  }
}

/**
 * Reads the `crds` of `startCluster`. It leaves out a conversion webhook that a patch adds, because nothing serves it.
 */
export function readDefinitions(sources: string | readonly string[], kubernetesVersion?: string): Manifest[] {
  const reader = new ManifestReader({ kubernetesVersion })
  const manifests = [sources].flat().flatMap(source => readPrerequisites('crds', source, reader))
  for (const { object, base = object } of manifests)
    if (
      object.kind === 'CustomResourceDefinition' &&
      object.spec?.conversion?.webhook &&
      !base.spec?.conversion?.webhook
    )
      delete object.spec.conversion
  return manifests
}

/** Returns the Kubernetes version for which charts are rendered, or undefined for the default. */
export const requestedVersionOf = (
  options: { readonly kubernetesVersion?: string | undefined } = {}
): string | undefined => options.kubernetesVersion ?? (process.env[versionVariable]?.trim() || undefined)
