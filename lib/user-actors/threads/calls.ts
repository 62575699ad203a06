// Records what each actor is handling in memory that all threads share, because a hung thread cannot report this itself.

const slotBytes = 256 // Its length, then the text.
const encoder = new TextEncoder()

export const callsMemoryFor = (actors: number): SharedArrayBuffer => new SharedArrayBuffer(actors * slotBytes)

/** `at`: the actor's place among the addresses of its system. */
export function callWriter(memory: SharedArrayBuffer, at: number): (who: string | undefined) => void {
  const slot = new Uint8Array(memory, at * slotBytes, slotBytes)
  const text = slot.subarray(1)
  return who => {
    slot[0] = who === undefined ? 0 : encoder.encodeInto(who, text).written
  }
}

/** Empty: it handles nothing. */
export function callOf(memory: SharedArrayBuffer, at: number): string {
  const slot = Buffer.from(memory, at * slotBytes, slotBytes)
  return slot.toString('utf8', 1, 1 + slot.readUInt8(0))
}
