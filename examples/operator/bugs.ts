// Three buggy versions of the operator. Each looks correct, and passes a test that has no failures and no concurrency.

import type { V1ConfigMap } from '@kubernetes/client-node'
import { Operator, type Preview, podOf, previewLabel } from './operator.ts'

/** Trusts its cache. A newly elected leader has not listed the pods yet, so it creates each of them again. */
export class StaleCache extends Operator {
  override async run(preview: Preview): Promise<void> {
    const { name, namespace } = preview.metadata
    const isRunning =
      this.pods.list(namespace)?.some(({ metadata }) => metadata?.labels?.[previewLabel] === name) ?? false
    if (isRunning) return
    const { metadata, ...pod } = podOf(preview)
    const { name: _, ...anyName } = metadata
    await this.api.create(
      { ...pod, metadata: { ...anyName, generateName: `preview-${name}-` } },
      undefined,
      undefined,
      'previews'
    )
  }
}

/**
 * Reads, changes and rewrites the directory without a resourceVersion. That avoids conflicts by overwriting concurrent
 * changes.
 */
export class LostUpdate extends Operator {
  override async enter({ metadata: { name, namespace } }: Preview, data: Record<string, string>): Promise<void> {
    const header = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'directory', namespace } }
    const known = await this.api.read<V1ConfigMap>(header).catch(error => {
      if (error.code !== 404) throw error
    })
    const { [name]: _, ...others } = known?.data ?? {}
    const directory: V1ConfigMap = { ...header, data: { ...others, ...data } }
    if (known === undefined) await this.api.create(directory, undefined, undefined, 'previews')
    else await this.api.replace(directory, undefined, undefined, 'previews')
  }
}

/** Omits the owner reference, so the pod keeps running after its Preview is deleted. */
export class NoOwner extends Operator {
  override async run(preview: Preview): Promise<void> {
    const { metadata, ...pod } = podOf(preview)
    const { ownerReferences: _, ...others } = metadata
    await this.apply({ ...pod, metadata: others }, 'previews')
  }
}
