// An intrusive FIFO queue. The elements hold the links themselves, so enqueueing allocates nothing. An element can be
// in only one queue at a time.

export interface LinkedQueueNode<M> {
  next: M | undefined
}

export class LinkedQueue<M extends LinkedQueueNode<M>> {
  #first: M | undefined
  #last: M | undefined

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  get first(): M | undefined {
    return this.#first
  }

  some(predicate: (node: M) => boolean): boolean {
    for (let node = this.#first; node !== undefined; node = node.next) if (predicate(node)) return true
    return false
  }

  count(predicate: (node: M) => boolean): number {
    let count = 0
    for (let node = this.#first; node !== undefined; node = node.next) if (predicate(node)) count++
    return count
  }

  push(node: M): void {
    if (this.#last === undefined) this.#first = node
    else this.#last.next = node
    this.#last = node
  }

  shift(): M | undefined {
    const first = this.#first
    if (first === undefined) return undefined
    this.#first = unlink(first)
    if (this.#first === undefined) this.#last = undefined
    return first
  }

  /**
   * Empties the queue and returns the first of the removed nodes. Walk them with `unlink`. New nodes can be pushed
   * meanwhile.
   */
  takeAll(): M | undefined {
    const first = this.#first
    this.#first = undefined
    this.#last = undefined
    return first
  }
}

/** Unlinks a node from the list that `takeAll` returned, and returns the next node. */
export function unlink<M extends LinkedQueueNode<M>>(node: M): M | undefined {
  const { next } = node
  node.next = undefined
  return next
}
