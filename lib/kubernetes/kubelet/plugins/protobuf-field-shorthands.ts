// Shorthands for declaring the most common protobuf fields in the messages of plugins.

import type { WireField } from '../../../runtime/protobuf/index.js'

/** The fields of each message, keyed by message name. */
export type MessageSchemas = Readonly<Record<string, readonly WireField[]>>

export const stringField = (number: number, name: string, repeated: 0 | 1 = 0): WireField => [
  number,
  name,
  'string',
  repeated
]
export const boolField = (number: number, name: string): WireField => [number, name, 'bool', 0]
export const messageField = (number: number, name: string, message: string): WireField => [
  number,
  name,
  'message',
  0,
  message
]
export const repeatedMessageField = (number: number, name: string, message: string): WireField => [
  number,
  name,
  'message',
  1,
  message
]
