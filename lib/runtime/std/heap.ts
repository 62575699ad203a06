// A binary min-heap whose elements store their own index, so that any element can be removed in O(log n) without a
// search.

export interface HeapMember {
  heapIndex: number // This is -1 while the element is not in a heap.
}

export class Heap<M extends HeapMember> {
  readonly #members: M[] = []
  readonly #isLess: (a: M, b: M) => boolean

  constructor(isLess: (a: M, b: M) => boolean) {
    this.#isLess = isLess
  }

  get size(): number {
    return this.#members.length
  }

  /** All elements, in no particular order. */
  get members(): readonly M[] {
    return this.#members
  }

  peek(): M | undefined {
    return this.#members[0]
  }

  push(member: M): void {
    this.#members.push(member)
    this.#siftUp(member, this.#members.length - 1)
  }

  pop(): M | undefined {
    const first = this.#members[0]
    if (first !== undefined) this.remove(first)
    return first
  }

  remove(member: M): void {
    const index = member.heapIndex
    if (index < 0) return
    member.heapIndex = -1
    const last = this.#members.pop() as M
    if (last === member) return
    this.#sift(last, index)
  }

  /** Restores the heap order after an element's key has changed. */
  update(member: M): void {
    if (member.heapIndex >= 0) this.#sift(member, member.heapIndex)
  }

  #sift(member: M, index: number): void {
    // Avoid reading index -1, which V8 treats as a property name and looks up slowly.
    if (index > 0 && this.#isLess(member, this.#members[(index - 1) >> 1] as M)) this.#siftUp(member, index)
    else this.#siftDown(member, index)
  }

  #siftUp(member: M, start: number): void {
    let index = start
    while (index > 0) {
      const parentIndex = (index - 1) >> 1
      const parent = this.#members[parentIndex] as M
      if (!this.#isLess(member, parent)) break
      this.#set(parent, index)
      index = parentIndex
    }
    this.#set(member, index)
  }

  #siftDown(member: M, start: number): void {
    let index = start
    const size = this.#members.length
    for (;;) {
      let child = 2 * index + 1
      if (child >= size) break
      if (child + 1 < size && this.#isLess(this.#members[child + 1] as M, this.#members[child] as M)) child++
      const candidate = this.#members[child] as M
      if (!this.#isLess(candidate, member)) break
      this.#set(candidate, index)
      index = child
    }
    this.#set(member, index)
  }

  #set(member: M, index: number): void {
    this.#members[index] = member
    member.heapIndex = index
  }
}
