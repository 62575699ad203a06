// Builds the Forbidden errors with which admission plugins reject a request.

import { type ApiObject, errors, type StatusError } from '../../object/index.js'
import type { Admission } from './plugin.js'

/** Names are generated after admission, so errors fall back to `generateName`. */
const admittedName = ({ metadata }: ApiObject): string => metadata.name || metadata.generateName || 'Unknown'

/** Prefers the name in the request path, because an object sent to a subresource may have no name. */
export const refusal = ({ call: { resource, target }, object }: Pick<Admission, 'call' | 'object'>, why: string): StatusError =>
  errors.forbidden(resource.groupResource, target.name || (object === undefined ? '' : admittedName(object)), why)

export const refusedPod = (pod: ApiObject, why: string): StatusError =>
  errors.forbidden({ group: '', resource: 'pods' }, admittedName(pod), why)
