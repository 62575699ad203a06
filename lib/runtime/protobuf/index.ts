// protobuf: messages of proto3 as plain objects, by a descriptor that the build makes.

export { Codec, type Descriptor, descriptorOf, type MethodDescriptor, type WireField, type WireType } from './codec.js'
export { Reader, WireFault } from './reader.js'
export { Writer } from './writer.js'
