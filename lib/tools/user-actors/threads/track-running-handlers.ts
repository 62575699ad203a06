// Records what each actor is handling in memory that all threads share, because a hung thread cannot report this
// itself.

const slotBytes = 256 // A slot holds one length byte, followed by the text.
const encoder = new TextEncoder()

export const allocateCallsMemory = (actors: number): SharedArrayBuffer => new SharedArrayBuffer(actors * slotBytes)

/** `actorIndex` is the index of the actor in the system's addresses. */
export function createCallWriter(
  memory: SharedArrayBuffer,
  actorIndex: number
): (callLabel: string | undefined) => void {
  const slot = new Uint8Array(memory, actorIndex * slotBytes, slotBytes)
  const text = slot.subarray(1)
  return callLabel => {
    slot[0] = callLabel === undefined ? 0 : encoder.encodeInto(callLabel, text).written
  }
}

/** Returns an empty string if the actor is idle. */
export function readCurrentCall(memory: SharedArrayBuffer, actorIndex: number): string {
  const slot = Buffer.from(memory, actorIndex * slotBytes, slotBytes)
  return slot.toString('utf8', 1, 1 + slot.readUInt8(0))
}
