// Converts between proto3 messages and plain objects, using a descriptor that is generated at build time.

export {
  type MethodDescriptor,
  ProtobufCodec,
  type ProtobufDescriptor,
  parseDescriptor,
  type WireField,
  type WireType
} from './codec.js'
export { ProtobufReader, WireFormatError } from './reader.js'
export { ProtobufWriter } from './writer.js'
