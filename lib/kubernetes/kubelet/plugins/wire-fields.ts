// Shorthands for declaring the most common protobuf fields in the messages of plugins.

import type { WireField } from '../../../runtime/protobuf/index.js'

/** The fields of each message, keyed by message name. */
export type Messages = Readonly<Record<string, readonly WireField[]>>

export const text = (number: number, name: string, repeated: 0 | 1 = 0): WireField => [number, name, 'string', repeated]
export const flag = (number: number, name: string): WireField => [number, name, 'bool', 0]
export const part = (number: number, name: string, message: string): WireField => [number, name, 'message', 0, message]
export const parts = (number: number, name: string, message: string): WireField => [number, name, 'message', 1, message]
