// An intrusive FIFO queue. The elements hold the links themselves, so enqueueing allocates nothing. An element can be
// in only one queue at a time.

export interface ChainMember<M> {
  next: M | undefined
}

export class Chain<M extends ChainMember<M>> {
  #first: M | undefined
  #last: M | undefined

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  some(holds: (member: M) => boolean): boolean {
    for (let member = this.#first; member !== undefined; member = member.next) if (holds(member)) return true
    return false
  }

  push(member: M): void {
    if (this.#last === undefined) this.#first = member
    else this.#last.next = member
    this.#last = member
  }

  /** Empties the queue and returns the first of the removed nodes. Walk them with `unlink`. New nodes can be pushed meanwhile. */
  take(): M | undefined {
    const first = this.#first
    this.#first = undefined
    this.#last = undefined
    return first
  }
}

/** Unlinks a node from the list that `take` returned, and returns the next node. */
export function unlink<M extends ChainMember<M>>(member: M): M | undefined {
  const { next } = member
  member.next = undefined
  return next
}
