// Defines the loopback requests that the apiserver sends to itself. They are authorized and admitted like any other.

import type { Flow } from '../../../runtime/actor/index.js'

/**
 * Sends a request and returns the response's status code. The code that creates the function chooses the patch type for
 * PATCH.
 */
export type LoopbackClient = (
  method: 'POST' | 'PATCH' | 'PUT' | 'DELETE',
  path: string,
  object?: object
) => Flow<number>
