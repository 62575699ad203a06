// Identifies the Services that the API servers create and publish endpoints for. These Services need no controller.

import { dnsReplacedAnnotation } from '../../names/index.js'
import type { ApiObject } from '../../object/index.js'

const builtInServiceKeys = ['default/kubernetes', 'kube-system/kube-dns']

/**
 * Checks the name instead of the selector, because only metadata is available when deciding whether to start a
 * controller.
 */
export const isManagedByApiServer = ({ metadata: { namespace, name, annotations } }: ApiObject): boolean =>
  builtInServiceKeys.includes(`${namespace}/${name}`) && annotations?.[dnsReplacedAnnotation] === undefined
