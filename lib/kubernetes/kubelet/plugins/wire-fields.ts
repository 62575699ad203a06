// Wire fields: the members that most messages of drivers have, as `text(1, 'name')`.

import type { WireField } from '../../../runtime/protobuf/index.js'

/** The fields of each message, by its name. */
export type Messages = Readonly<Record<string, readonly WireField[]>>

export const text = (number: number, name: string, repeated: 0 | 1 = 0): WireField => [number, name, 'string', repeated]
export const flag = (number: number, name: string): WireField => [number, name, 'bool', 0]
export const part = (number: number, name: string, message: string): WireField => [number, name, 'message', 0, message]
export const parts = (number: number, name: string, message: string): WireField => [number, name, 'message', 1, message]
