// Converts between proto3 messages and plain objects, with protobufjs.

export {
  type MethodDescriptor,
  ProtobufCodec,
  type ProtobufDescriptor,
  parseDescriptor,
  type WireField,
  type WireType
} from './codec.js'
export { WireFormatError } from './wire-format-error.js'
