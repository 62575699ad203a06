// Refusal: how admission says no.

import { type ApiObject, errors, type StatusError } from '../../object/index.js'
import type { Admission } from './plugin.js'

/** Names are generated after admission: what is to be generated from stands for the name. */
const admittedName = ({ metadata }: ApiObject): string => metadata.name || metadata.generateName || 'Unknown'

/** The name in the path counts first: what is sent to a subresource may have none. */
export const refusal = ({ call: { resource, target }, object }: Pick<Admission, 'call' | 'object'>, why: string): StatusError =>
  errors.forbidden(resource.groupResource, target.name || (object === undefined ? '' : admittedName(object)), why)

export const refusedPod = (pod: ApiObject, why: string): StatusError =>
  errors.forbidden({ group: '', resource: 'pods' }, admittedName(pod), why)
