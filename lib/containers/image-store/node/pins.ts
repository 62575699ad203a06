// Pins keep the size limit from evicting the images of a running cluster's pods, even while none of their containers runs.
//
// A pin is an empty file, `OWNER.POD.ID`. Its owner is the cluster's process, so it survives a node that is killed. Unlike a hold, it does
// not keep an image that the user removes.

import * as fs from 'node:fs'
import { ageMs, isAbandoned, namesIn, processName } from './owner.js'
import { quietly } from './turns.js'

/** This name is used in place of a pod UID from when the kubelet finds or pulls an image until it starts the container. */
const expected = 'expected'
const expectedMsMax = 120_000 // This matches the kubelet's imageMinimumGCAge.

export class Pins {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  add(id: string, podUid = expected): void {
    const fileOf = (pod: string): string => `${this.#folder}/${prefixOf(pod)}${id.replace(':', '-')}`
    // A cache from an older release lacks this folder until the next hold creates it.
    quietly(() => fs.writeFileSync(fileOf(podUid), ''))
    if (podUid !== expected) fs.rmSync(fileOf(expected), { force: true })
  }

  removePod(uid: string): void {
    const prefix = prefixOf(uid)
    for (const name of namesIn(this.#folder)) if (name.startsWith(prefix)) fs.rmSync(`${this.#folder}/${name}`, { force: true })
  }

  /** Removes expired and abandoned pins, and returns the image IDs of the rest. */
  prune(): readonly string[] {
    return namesIn(this.#folder).flatMap(name => {
      const [file, [, pod, id = '']] = [`${this.#folder}/${name}`, name.split('.')]
      const isOver = isAbandoned(this.#folder, name) || (pod === expected && ageMs(file) > expectedMsMax)
      if (isOver) fs.rmSync(file, { force: true })
      return isOver ? [] : id.replace('-', ':')
    })
  }
}

const prefixOf = (pod: string): string => `${processName()}.${pod.replace(/[^\w-]/g, '_')}.`
