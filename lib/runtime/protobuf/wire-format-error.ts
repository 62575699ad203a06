// The error for bytes that are not a valid protobuf message.

export class WireFormatError extends Error {
  override readonly name = 'WireFormatError'
}
