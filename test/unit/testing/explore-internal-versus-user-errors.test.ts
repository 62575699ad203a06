// Tests which errors `explore` attributes to kabuki instead of to the user's input.

import t from 'tap'
import { ApiError } from '../../../lib/testing/client.js'
import { internalFailureError, isInternalFailure } from '../../../lib/testing/explore/runner/internal-failures.js'

const inFile = (cause: Error): Error => new Error(`crds: crd.yaml: ${cause.message}`, { cause })

t.test('broken connections and throttling count as internal failures, not user errors', async t => {
  const hangUp = inFile(new Error('socket hang up'))
  t.ok(isInternalFailure(hangUp))
  t.notMatch(internalFailureError(hangUp, 4).message, 'crd.yaml')
  t.ok(isInternalFailure(new ApiError(429, 'Too many requests, please try again later.\n')))
  t.ok(isInternalFailure(new ApiError(429, { message: 'Too many requests, please try again later.' })))
})

t.test("`explore` attributes API rejections and timed-out waits for a condition to the user's input", async t => {
  const errors = [
    inFile(new ApiError(422, { message: 'spec.names.plural: Required value' })),
    new ApiError(500, { message: 'failed calling webhook "site.example.com": socket hang up' }),
    new ApiError(429, { message: "Cannot evict pod as it would violate the pod's disruption budget." }),
    new Error('Site shop did not meet the condition within 30 s: it does not exist')
  ]
  t.strictSame(errors.filter(isInternalFailure), [])
})
