// Copies a message body through the codec that real threads use, so that a simulation sees the same changes that
// encoding makes to some values.

import { Codec } from '../../../runtime/threads/links/codec.js'

let codec = new Codec()

export function wireCopy(body: unknown): unknown {
  try {
    const [decoded] = codec.unpack(
      codec.pack([{ kind: 'tell', from: '', to: '', incarnation: 0, id: 0, type: '', body, count: 0, stamp: 0 }])
    )
    return decoded?.body
  } catch (error) {
    codec = new Codec() // After an error, the codec's cached record structures are in an unknown state.
    throw error
  }
}
