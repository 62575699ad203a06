// Converts between proto3 messages and plain objects, using a descriptor that is generated at build time.

export { Codec, type Descriptor, descriptorOf, type MethodDescriptor, type WireField, type WireType } from './codec.js'
export { Reader, WireFault } from './reader.js'
export { Writer } from './writer.js'
