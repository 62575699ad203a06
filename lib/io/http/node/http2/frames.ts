// Defines HTTP/2's frame types, flags and error codes (RFC 9113, 4 and 6), and encodes control frames.

export const frameHeadBytes = 9
/** The protocol's default frame size limit. We never raise it for incoming frames. */
export const frameBytesMax = 16_384

/** The largest flow-control window, and also the largest stream id. */
export const windowMax = 2 ** 31 - 1

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goaway: 7,
  window: 8,
  continuation: 9
} as const

export const flags = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const

export const errorCodes = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  compression: 9,
  enhanceYourCalm: 11
} as const

export const settings = {
  tableBytesMax: 1,
  initialWindow: 4,
  frameBytesMax: 5,
  headBytesMax: 6,
  streamsMax: 3,
  push: 2
} as const

/** An error that closes the whole connection. */
export class Http2ConnectionError extends Error {
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

export const protocolError = (message: string): Http2ConnectionError =>
  new Http2ConnectionError(errorCodes.protocol, message)

/** Encodes a frame header into a buffer that has `extraBytes` spare bytes for the payload. */
export function frameHead(length: number, type: number, flag: number, id: number, extraBytes = 0): Buffer {
  const head = Buffer.allocUnsafe(frameHeadBytes + extraBytes)
  head[0] = length >> 16
  head[1] = length >> 8
  head[2] = length
  head[3] = type
  head[4] = flag
  head[5] = id >> 24
  head[6] = id >> 16
  head[7] = id >> 8
  head[8] = id
  return head
}

/** Encodes a WINDOW_UPDATE or RST_STREAM frame, whose payload is a single number. */
export function uint32Frame(type: number, id: number, value: number): Buffer {
  const frame = frameHead(4, type, 0, id, 4)
  frame.writeUInt32BE(value, frameHeadBytes)
  return frame
}

export function settingsFrame(values: readonly (readonly [setting: number, value: number])[]): Buffer {
  const frame = frameHead(6 * values.length, frameTypes.settings, 0, 0, 6 * values.length)
  values.forEach(([setting, value], index) => {
    frame.writeUInt16BE(setting, frameHeadBytes + 6 * index)
    frame.writeUInt32BE(value, frameHeadBytes + 6 * index + 2)
  })
  return frame
}

export function goawayFrame(lastId: number, code: number): Buffer {
  const frame = frameHead(8, frameTypes.goaway, 0, 0, 8)
  frame.writeUInt32BE(lastId, frameHeadBytes)
  frame.writeUInt32BE(code, frameHeadBytes + 4)
  return frame
}
