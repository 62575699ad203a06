// Tells which occurrences of one kind of change another run lacks.
//
// Counting says only that one run has more. Its last occurrence need not be the extra one: if two nodes fail in one
// run and one of them in the other, the extra failure is that of the other node, even if it came first.

export interface ObjectChange {
  readonly object: string
  readonly atMs: number
}

/**
 * Both lists and the result are in time order. A change's counterpart is one of the same object if there is one, and
 * otherwise one of any object that is left.
 */
export function withoutCounterparts<T extends ObjectChange>(own: readonly T[], other: readonly ObjectChange[]): T[] {
  return surplusOf(surplusByObject(own, other), surplusByObject(other, own))
}

function surplusByObject<T extends ObjectChange>(own: readonly T[], other: readonly ObjectChange[]): T[] {
  const otherByObject = Map.groupBy(other, change => change.object)
  const groups = [...Map.groupBy(own, change => change.object)]
  const surplus = new Set(groups.flatMap(([object, changes]) => surplusOf(changes, otherByObject.get(object) ?? [])))
  return own.filter(change => surplus.has(change))
}

/** Pairs the changes in order, and returns those of `own` that are left because a later one is nearer in time. */
function surplusOf<T extends ObjectChange>(own: readonly T[], other: readonly ObjectChange[]): T[] {
  const surplus: T[] = []
  for (const [index, change] of own.entries()) {
    if (surplus.length >= own.length - other.length) break
    const counterpart = other[index - surplus.length]
    const next = own[index + 1]
    const isNextNearer = counterpart && next && distanceMs(next, counterpart) < distanceMs(change, counterpart)
    if (counterpart === undefined || isNextNearer) surplus.push(change)
  }
  return surplus
}

const distanceMs = (a: ObjectChange, b: ObjectChange): number => Math.abs(a.atMs - b.atMs)
