// The operator gives each Preview a pod and an entry in the ConfigMap `directory`, where users can look it up.
//
// Each step applies the desired state, so it is safe to repeat, to run in two operators at once, or to retry after a
// partial failure.

import { type KubernetesObject, PatchStrategy, type V1ObjectMeta } from '@kubernetes/client-node'
import { Controller } from './controller.ts'

export interface Preview extends KubernetesObject {
  readonly metadata: V1ObjectMeta & { readonly name: string; readonly namespace: string; readonly uid: string }
  readonly spec: { readonly repository: string; readonly tag: string }
}

const previews = { apiVersion: 'example.com/v1', kind: 'Preview' }
export const previewLabel = 'example.com/preview'
const finalizer = 'example.com/directory'

export class Operator extends Controller<Preview> {
  constructor(kubeconfig: string) {
    super(kubeconfig, { ...previews, plural: 'previews' }, previewLabel)
  }

  async reconcile(preview: Preview): Promise<void> {
    const { deletionTimestamp, finalizers = [] } = preview.metadata
    if (deletionTimestamp !== undefined) {
      await this.enter(preview, {})
      // The garbage collector deletes the pod along with its owner.
      return this.#hold(
        preview,
        finalizers.filter(name => name !== finalizer)
      )
    }
    if (!finalizers.includes(finalizer)) await this.#hold(preview, [...finalizers, finalizer])
    await this.run(preview)
    await this.enter(preview, { [preview.metadata.name]: imageOf(preview) })
  }

  /** The pod's name is derived from the Preview's name, so there can never be two pods. */
  async run(preview: Preview): Promise<void> {
    await this.apply(podOf(preview), 'previews')
  }

  /** Each Preview uses its own field manager, so it owns only its own entry. */
  async enter({ metadata: { name, namespace } }: Preview, data: Record<string, string>): Promise<void> {
    const directory = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'directory', namespace }, data }
    await this.apply(directory, `preview-${name}`)
  }

  /** Sets the finalizers. The resourceVersion prevents overwriting a finalizer that another client just added. */
  async #hold({ metadata }: Preview, finalizers: string[]): Promise<void> {
    const { name, namespace, resourceVersion } = metadata
    const change = { ...previews, metadata: { name, namespace, resourceVersion, finalizers } }
    await this.api.patch(
      change as KubernetesObject,
      undefined,
      undefined,
      undefined,
      undefined,
      PatchStrategy.MergePatch
    )
  }
}

export const imageOf = ({ spec: { repository, tag } }: Preview): string => `${repository}:${tag}`

export function podOf(preview: Preview) {
  const { name, namespace, uid } = preview.metadata
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `preview-${name}`,
      namespace,
      labels: { [previewLabel]: name },
      ownerReferences: [{ ...previews, name, uid, controller: true }]
    },
    spec: { containers: [{ name: 'preview', image: imageOf(preview) }] }
  }
}
