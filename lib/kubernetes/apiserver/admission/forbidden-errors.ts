// Builds the Forbidden errors with which admission plugins reject a request.

import { type ApiObject, errors, type StatusError } from '../../object/index.js'
import type { Admission } from './plugin.js'

/** Names are generated after admission, so errors fall back to `generateName`. */
const displayNameOf = ({ metadata }: ApiObject): string => metadata.name || metadata.generateName || 'Unknown'

/** Prefers the name in the request path, because an object sent to a subresource may have no name. */
export const admissionForbidden = (
  { call: { resource, target }, object }: Pick<Admission, 'call' | 'object'>,
  reason: string
): StatusError =>
  errors.forbidden(resource.groupResource, target.name || (object === undefined ? '' : displayNameOf(object)), reason)

export const podForbidden = (pod: ApiObject, reason: string): StatusError =>
  errors.forbidden({ group: '', resource: 'pods' }, displayNameOf(pod), reason)
