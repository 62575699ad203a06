// Ensure: a write of the server's own that is sent until the store has answered.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Send } from '../context/loopback.js'

const retryMs = 200
const triesMax = 150 // Half a minute of a store that does not answer; each apiserver's start tries again.

export function* ensure(send: Send, method: 'POST' | 'PATCH', path: string, object: object): Flow<void> {
  for (let tries = 0; tries < triesMax; tries++) {
    const status = yield* send(method, path, object)
    if (status < 500 && status !== 404) return // Made, or there already, or refused for good.
    yield* sleep('real', retryMs)
  }
}
