// Loopback: requests that the apiserver sends to itself. They are authorized and admitted like any other.

import type { Flow } from '../../../runtime/actor/index.js'

/** Returns the status of the answer. Whoever hands one out says which type of patch its PATCH sends. */
export type Send = (method: 'POST' | 'PATCH' | 'PUT' | 'DELETE', path: string, object?: object) => Flow<number>
