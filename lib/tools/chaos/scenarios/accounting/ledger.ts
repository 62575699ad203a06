// Collects what the checks of a run have learned about each object. Objects are named as `objectName` names them.

import { findingId } from '../../../findings/index.js'

/**
 * `broken` is a finding, and `untested` leaves the run without a verdict. `no-effect` and `left-out` are only named.
 * `installed` means that the object was in the cluster, and that no check was about it.
 */
export type ObjectStatus = 'broken' | 'untested' | 'exercised' | 'no-effect' | 'left-out' | 'installed'

export interface LedgerEntry {
  readonly object: string
  readonly status: ObjectStatus
  /** A sentence that names the object. */
  readonly text?: string
  /** The id for `--accept`, if the entry keeps the run from passing. */
  readonly id?: string
  readonly evidence?: readonly string[]
}

export interface Mistake {
  /** The first part of the finding's id, such as `dead-service`. */
  readonly cause: string
  /** What is wrong, and what to change. */
  readonly text: string
  readonly evidence?: readonly string[]
  /** The last part of the id, if one object can have the mistake several times. It may be a port or a path. */
  readonly part?: string
}

const idOf = (cause: string, object: string, part: string | undefined): string =>
  part === undefined ? findingId(cause, object) : findingId(cause, object, part)

/** An object may get several entries. The worst one decides its status. */
export class Ledger {
  readonly entries: LedgerEntry[] = []
  readonly assumptions: string[] = []

  exercised(object: string): void {
    this.entries.push({ object, status: 'exercised' })
  }

  /** Records a finding: the manifests are at fault. */
  broken(object: string, { cause, text, evidence = [], part }: Mistake): void {
    this.entries.push({ object, status: 'broken', text, evidence, id: idOf(cause, object, part) })
  }

  /** Records that kabuki could not exercise the object, or a part of it, although the manifests may be right. */
  untested(object: string, text: string, part?: string): void {
    this.entries.push({ object, status: 'untested', text, id: idOf('untested', object, part) })
  }

  /** Records that the object is untested only because `cause` is. The id of `cause` stands for both. */
  untestedWith(object: string, cause: string): void {
    this.entries.push({ object, status: 'untested', text: `No pod of ${cause} ran behind ${object}.` })
  }

  withoutEffect(object: string, text: string): void {
    this.entries.push({ object, status: 'no-effect', text })
  }

  /** Records that the object, or a part of it, was not in the run. Without a text, it is only listed. */
  leftOut(object: string, text?: string): void {
    this.entries.push({ object, status: 'left-out', ...(text !== undefined && { text }) })
  }

  isExercised(object: string): boolean {
    return this.entries.some(entry => entry.object === object && entry.status === 'exercised')
  }

  /** Records a guess that decided a result. The text says how to change it. */
  assume(text: string): void {
    if (!this.assumptions.includes(text)) this.assumptions.push(text)
  }
}
