// Records which pod credentials a node has used to pull each image. The records are kept in the kubelet's memory, for
// up to `imagesMax` images. An image without a record counts as preloaded, and any pod may use it.

import type { RegistryAuth } from '../../kubernetes/kubelet/index.js'

const imagesMax = 1_024
const credentialsMax = 100 // This limit applies per image.

const credentialKey = (auth: RegistryAuth | undefined): string => JSON.stringify(auth ?? null)

export class PullRecords {
  readonly #byImage = new Map<string, readonly string[]>()

  /** `auth` is undefined if the node pulled the image without a pod's credentials. */
  add(imageId: string, auth: RegistryAuth | undefined): void {
    this.#byImage.set(imageId, [...new Set(this.#byImage.get(imageId)).add(credentialKey(auth))].slice(-credentialsMax))
    if (this.#byImage.size > imagesMax) this.#byImage.delete(this.#byImage.keys().next().value as string)
  }

  allows(imageId: string, auths: readonly RegistryAuth[]): boolean {
    const recorded = this.#byImage.get(imageId)
    return recorded === undefined || [undefined, ...auths].some(auth => recorded.includes(credentialKey(auth)))
  }
}
