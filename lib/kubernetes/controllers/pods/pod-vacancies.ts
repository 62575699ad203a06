// Remembers why each missing pod of a ReplicaSet or Job is missing, so that each new pod has its own cause: the growth
// of the workload, or the end of one other pod. A vacancy that this controller did not see arise has no cause.

import type { Cause } from '../../../runtime/actor/index.js'
import { deletionOf, type Informer, lastChangeOf } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { type ApiObject, controllerOf, objectKey } from '../../object/index.js'
import type { Why } from '../reasons.js'
import { endOf } from './pod-departures.js'
import { isPodActive } from './pod-status-predicates.js'

interface Vacancy {
  readonly causes: readonly Cause[] | undefined
  count: number
}

/** Beyond this number, further vacancies of a workload have no cause. */
const vacanciesMax = 5_000

/** The vacancies of one workload, oldest first. New pods fill them in that order. */
export class Vacancies {
  readonly #vacancies: Vacancy[] = []
  #total = 0
  #wanted: number
  #isScaledDown = false

  /** `wanted` is the number of pods that the workload wanted when it was last synced. */
  constructor(wanted: number) {
    this.#wanted = wanted
  }

  /** Whether the workload has too many pods because it wants fewer than before. */
  get isScaledDown(): boolean {
    return this.#isScaledDown
  }

  add(cause: Cause): void {
    if (this.#vacancies.length < vacanciesMax) this.#append([cause], 1)
  }

  /** Call this in each sync, before pods are created. `resize` is the last change of the number of wanted pods. */
  update(wanted: number, active: number, resize: Cause): void {
    if (wanted > this.#wanted) this.#append([resize], wanted - this.#wanted)
    this.#isScaledDown = active > wanted && (this.#isScaledDown || wanted < this.#wanted)
    this.#wanted = wanted
    const missing = Math.max(0, wanted - active)
    if (missing > this.#total) this.#append(undefined, missing - this.#total)
    else this.#dropOldest(this.#total - missing)
  }

  /** Returns a function that explains each of the next `count` pods by its position. */
  explainNext(count: number, reason: string): (index: number) => Why {
    const next: Why[] = []
    for (const vacancy of this.#vacancies) {
      if (next.length === count) break
      const why = vacancy.causes === undefined ? { reason } : { reason, causes: vacancy.causes }
      for (let taken = 0; taken < vacancy.count && next.length < count; taken++) next.push(why)
    }
    return index => next[index] ?? { reason }
  }

  #append(causes: Vacancy['causes'], count: number): void {
    this.#vacancies.push({ causes, count })
    this.#total += count
  }

  #dropOldest(count: number): void {
    this.#total -= count
    let remaining = count
    let emptied = 0
    for (const vacancy of this.#vacancies) {
      const dropped = Math.min(remaining, vacancy.count)
      vacancy.count -= dropped
      remaining -= dropped
      if (vacancy.count > 0) break
      emptied++
    }
    this.#vacancies.splice(0, emptied)
  }
}

/** Keeps the vacancies of all workloads of one kind. */
export class VacancyTracker<T extends ApiObject> {
  readonly #byOwner = new Map<string | undefined, Vacancies>()
  readonly #owners: Informer<T>

  /** `needsSuccessor` returns whether another pod will take the place of one that has ended. */
  constructor(owners: Informer<T>, pods: Informer<Pod>, needsSuccessor: (pod: Pod) => boolean = () => true) {
    this.#owners = owners
    owners.addHandler({ delete: ({ metadata }) => void this.#byOwner.delete(metadata.uid) })
    pods.addHandler({
      update: (old, pod) => {
        if (!isPodActive(old)) return
        const owner = controllerOf(old)?.uid
        if (owner !== controllerOf(pod)?.uid) this.#byOwner.get(owner)?.add(lastChangeOf(pod, 'owner'))
        else if (!isPodActive(pod) && needsSuccessor(pod)) this.#byOwner.get(owner)?.add(endOf(pod))
      },
      delete: pod => {
        if (isPodActive(pod)) this.#byOwner.get(controllerOf(pod)?.uid)?.add(deletionOf(pod))
      }
    })
  }

  /** `wantedBefore` is used if this controller has not synced the workload yet. */
  of({ metadata }: ApiObject, wantedBefore: number): Vacancies {
    const vacancies = this.#byOwner.get(metadata.uid) ?? new Vacancies(wantedBefore)
    // The workload may have been deleted during its sync.
    if (this.#owners.store.get(objectKey(metadata))?.metadata.uid === metadata.uid)
      this.#byOwner.set(metadata.uid, vacancies)
    return vacancies
  }
}
