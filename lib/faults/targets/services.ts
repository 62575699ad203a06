// Parses a target that names a Service. The namespace comes before the name, as for a pod, or after it, as in DNS.

import type { FloodedService } from '../../kubernetes/flood/index.js'
import { FaultError } from '../fault.js'

const servicePrefix = /^(?:services?|svc)\//i
const servicePattern = /^(?:([a-z0-9-]+)\/([a-z0-9-]+)|([a-z0-9-]+)(?:\.([a-z0-9-]+))?)(?::([1-9]\d{0,4}))?$/

export const isServiceTarget = (text: string | undefined): boolean => servicePrefix.test(text ?? '')

/** Throws a `FaultError` if the syntax is invalid, or if the target and the option name different namespaces. */
export function parseServiceTarget(text: string, namespaceOption?: string): FloodedService {
  const [match, before, last, first, after, port] = servicePattern.exec(text.replace(servicePrefix, '')) ?? []
  if (match === undefined)
    throw new FaultError(`${text} is not one Service: write service/NAME, service/NAMESPACE/NAME or service/NAME:80`, [
      'targets',
      0
    ])
  const namespace = before ?? after ?? namespaceOption ?? 'default'
  if (namespace !== (namespaceOption ?? namespace))
    throw new FaultError(`namespace: ${text} names another one, so remove either`, ['namespace'])
  return { namespace, name: (last ?? first) as string, port: port === undefined ? undefined : Number(port) }
}

export const serviceKeyOf = ({ namespace, name }: FloodedService): string => `service/${namespace}/${name}`
