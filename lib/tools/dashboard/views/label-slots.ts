// Gives labels on an axis the room in which they cannot overlap each other.

/** Each slot is centred on its label's place. Places and widths are fractions of the axis, and places are in order. */
export function slotWidthsOf(places: readonly number[]): number[] {
  return places.map((place, index) => {
    const before = places[index - 1] ?? Number.NEGATIVE_INFINITY
    const after = places[index + 1] ?? Number.POSITIVE_INFINITY
    return Math.min(1, place - before, after - place)
  })
}
