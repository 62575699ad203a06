// Pins keep the size limit from evicting the images of a running cluster's pods, even while none of their containers
// runs.
//
// A pin is an empty file, `OWNER.POD.ID`. Its owner is the cluster's process, so it survives a node that is killed.
// Unlike a hold, it does not keep an image that the user removes.

import * as fs from 'node:fs'
import { ageMs, isAbandoned, listFolder, processOwnerName } from './detect-abandoned-cache-files.js'
import { bestEffort } from './locks.js'

/**
 * This name is used in place of a pod UID from when the kubelet finds or pulls an image until it starts the container.
 */
const placeholderPod = 'expected'
const placeholderMsMax = 120_000 // This matches the kubelet's imageMinimumGCAge.

export class ImagePins {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  add(id: string, podUid = placeholderPod): void {
    const fileOf = (pod: string): string => `${this.#folder}/${prefixOf(pod)}${id.replace(':', '-')}`
    // A cache from an older release lacks this folder until the next hold creates it.
    bestEffort(() => fs.writeFileSync(fileOf(podUid), ''))
    if (podUid !== placeholderPod) fs.rmSync(fileOf(placeholderPod), { force: true })
  }

  removePod(uid: string): void {
    const prefix = prefixOf(uid)
    for (const name of listFolder(this.#folder))
      if (name.startsWith(prefix)) fs.rmSync(`${this.#folder}/${name}`, { force: true })
  }

  /** Removes expired and abandoned pins, and returns the image IDs of the rest. */
  prune(): readonly string[] {
    return listFolder(this.#folder).flatMap(name => {
      const [file, [, pod, id = '']] = [`${this.#folder}/${name}`, name.split('.')]
      const isExpired = isAbandoned(this.#folder, name) || (pod === placeholderPod && ageMs(file) > placeholderMsMax)
      if (isExpired) fs.rmSync(file, { force: true })
      return isExpired ? [] : id.replace('-', ':')
    })
  }
}

const prefixOf = (pod: string): string => `${processOwnerName()}.${pod.replace(/[^\w-]/g, '_')}.`
