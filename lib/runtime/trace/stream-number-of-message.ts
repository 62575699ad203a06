// A stream number identifies which of a consumer's streams a message belongs to. The numbers wrap around at 16,384.

const streamMessageKinds = new Set(['opened', 'items', 'end', 'failure', 'cancel'])
const streamsMax = 1 << 14 // A running cluster records the stream number in 14 bits.

/** `id` is the ID of the request that opened the stream. It is unique within the sender's incarnation. */
export const streamOf = (kind: string, id: number): { readonly stream?: number } =>
  streamMessageKinds.has(kind) && id > 0 ? { stream: id & (streamsMax - 1) } : {}
