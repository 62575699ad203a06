// Knows the mounted faulty volumes, and sends faults to their servers. It runs in the main thread, so that it reaches a
// volume while its node is paused or has no power.

import { createHash } from 'node:crypto'
import type { Corruption, MountedFaultyVolume, VolumeChanges } from '../../containers/faulty-volume/index.js'
import { VolumeControl } from '../../containers/faulty-volume/node/index.js'
import type { DiskCondition } from '../../runtime/actor/index.js'

type Pod = MountedFaultyVolume['pods'][number]
type ConditionOf = (pods: readonly Pod[]) => DiskCondition

/** `changes` is undefined if the volume's server did not reply. */
export interface VolumeOutcome extends Pick<MountedFaultyVolume, 'claim' | 'mounts'> {
  readonly changes: VolumeChanges | undefined
}

export class FaultyVolumes {
  readonly #currentPods: ReadonlyMap<string, Pod>
  readonly #bySocket = new Map<string, { readonly volume: MountedFaultyVolume; readonly control: VolumeControl }>()
  readonly #seed: number
  #faultCount = 0
  #conditionOf: ConditionOf | undefined

  /** The values of `currentPods` have the latest labels, which may have changed since a volume was mounted. */
  constructor(currentPods: ReadonlyMap<string, Pod>, seed: number) {
    this.#seed = seed
    this.#currentPods = currentPods
  }

  get mounted(): readonly MountedFaultyVolume[] {
    return [...this.#bySocket.values()].map(({ volume }) => ({ ...volume, pods: this.#podsOf(volume) }))
  }

  update(volume: MountedFaultyVolume): Promise<void> {
    const { socket } = volume
    const control =
      this.#bySocket.get(socket)?.control ?? new VolumeControl(socket, () => this.#bySocket.delete(socket))
    this.#bySocket.set(socket, { volume, control })
    return this.applyConditions()
  }

  setConditions(conditionOf: ConditionOf): Promise<void> {
    this.#conditionOf = conditionOf
    return this.applyConditions()
  }

  async applyConditions(): Promise<void> {
    const conditionOf = this.#conditionOf
    if (conditionOf === undefined) return
    const seedOf = this.#seeds(this.#faultCount)
    await Promise.all(
      [...this.#bySocket.values()].map(({ volume, control }) =>
        control.setCondition(conditionOf(this.#podsOf(volume)), seedOf(volume))
      )
    )
  }

  /** A volume without pods was unmounted, which syncs it. */
  cutPower(machine: string): Promise<VolumeOutcome[]> {
    const seedOf = this.#seeds(++this.#faultCount)
    const affected = [...this.#bySocket.values()].filter(
      ({ volume }) => volume.machine === machine && volume.pods.length > 0
    )
    return Promise.all(
      affected.map(async ({ volume, control }) => ({ ...volume, changes: await control.cutPower(seedOf(volume)) }))
    )
  }

  /** A volume that several of the pods share is damaged once. */
  corrupt(
    pods: readonly Pick<Pod, 'namespace' | 'name'>[],
    options: Omit<Corruption, 'mounts'>
  ): Promise<VolumeOutcome[]> {
    const seedOf = this.#seeds(++this.#faultCount)
    const outcomes = [...this.#bySocket.values()].flatMap(({ volume, control }) => {
      const { claim } = volume
      const mounts = volume.mounts.filter(({ pod }) =>
        pods.some(({ namespace, name }) => name === pod && claim.startsWith(`${namespace}/`))
      )
      return mounts.length === 0
        ? []
        : [control.corrupt({ ...options, mounts }, seedOf(volume)).then(changes => ({ claim, mounts, changes }))]
    })
    return Promise.all(outcomes)
  }

  /** Each fault gives each claim its own seed, which does not depend on the order in which they were mounted. */
  #seeds(count: number): (volume: MountedFaultyVolume) => number {
    return ({ claim }) => createHash('sha256').update(`${this.#seed} ${count} ${claim}`).digest().readUInt32LE()
  }

  #podsOf({ pods }: MountedFaultyVolume): readonly Pod[] {
    const current = [...this.#currentPods.values()]
    return pods.map(
      pod => current.findLast(({ namespace, name }) => namespace === pod.namespace && name === pod.name) ?? pod
    )
  }
}
