// Records what each actor is handling in memory that all threads share, because a hung thread cannot report this itself.

const slotBytes = 256 // A slot holds one length byte, followed by the text.
const encoder = new TextEncoder()

export const callsMemoryFor = (actors: number): SharedArrayBuffer => new SharedArrayBuffer(actors * slotBytes)

/** `at` is the index of the actor in the system's addresses. */
export function callWriter(memory: SharedArrayBuffer, at: number): (who: string | undefined) => void {
  const slot = new Uint8Array(memory, at * slotBytes, slotBytes)
  const text = slot.subarray(1)
  return who => {
    slot[0] = who === undefined ? 0 : encoder.encodeInto(who, text).written
  }
}

/** Returns an empty string if the actor is idle. */
export function callOf(memory: SharedArrayBuffer, at: number): string {
  const slot = Buffer.from(memory, at * slotBytes, slotBytes)
  return slot.toString('utf8', 1, 1 + slot.readUInt8(0))
}
