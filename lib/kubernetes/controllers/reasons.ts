// Helpers for the reasons and holds that controllers give to `kabuki why`.

import type { Attribution } from '../../runtime/actor/index.js'
import { type ApiError, type Hold, type Resource, withoutRejectedName } from '../client/index.js'
import { type ApiObject, apiVersionOf, type ObjectMeta } from '../object/index.js'

/** The reason for a decision, and its causes. If the causes are not known, those of the queued key remain. */
export type Why = Partial<Attribution>

/** Stands for an object that is known only by its metadata, such as an item of a list or the target of a reference. */
export const objectOf = (resource: Resource, metadata: Pick<ObjectMeta, 'namespace' | 'name' | 'uid'>): ApiObject => ({
  apiVersion: apiVersionOf(resource),
  kind: resource.kind,
  metadata
})

/** What a reason needs to know about a failure. An `ApiError` has both fields. */
export type Failure = Pick<ApiError, 'message' | 'causes'>

/** `refusal` says what the component cannot do, as in `cannot create pods for {}`. */
export const holdOfFailedRequest = (refusal: string, { message, causes }: Failure): Hold => ({
  text: `${refusal}: ${withoutRejectedName(message)}`,
  causes
})
