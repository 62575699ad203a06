// Warns about port numbers and port names that are declared more than once in a pod.

import { field } from '../../../object/index.js'
import type { WarningCollector } from '../../warnings.js'
import type { Container, ContainerPort, PodSpec } from '../pod-spec-interfaces.js'

const { quote } = field
/**
 * Each port is compared with at most this many earlier ports of the same number and protocol. A response could not
 * carry more warnings anyway.
 */
const comparedPortsMax = 32

interface PortLocation {
  readonly list: string
  readonly container: number
  readonly index: number
  readonly port: ContainerPort
}

export function warnOfPorts(warnings: WarningCollector, spec: PodSpec): void {
  const locations = [
    ...portLocationsOf('initContainers', spec.initContainers),
    ...portLocationsOf('containers', spec.containers)
  ]
  if (locations.length === 0) return
  const pathOf = ({ list, container, index }: PortLocation): string => `${list}[${container}].ports[${index}]`
  const byNumber = new Map<string, PortLocation[]>()
  const byName = new Map<string, PortLocation>()
  const nameConflicts: [PortLocation, PortLocation][] = []
  for (const location of locations) {
    const { port } = location
    if (port.hostIP && !port.hostPort)
      warnings.warn(pathOf(location), `hostIP set without hostPort: ${formatAsGoStruct(port)}`)
    const key = `${port.containerPort}/${port.protocol}`
    const others = byNumber.get(key)
    if (others === undefined) byNumber.set(key, [location])
    else {
      for (const other of others) {
        const conflict = describeConflict(port, other.port)
        if (conflict !== undefined)
          warnings.warn(pathOf(location), `${conflict} port definition with ${warnings.path(pathOf(other))}`)
      }
      if (others.length < comparedPortsMax) others.push(location)
    }
    if (!port.name) continue
    const other = byName.get(port.name)
    if (other === undefined) byName.set(port.name, location)
    else nameConflicts.push([location, other])
  }
  for (const [location, other] of nameConflicts) {
    const first = warnings.path(pathOf(other))
    const message = `duplicate port name ${quote(location.port.name ?? '')} with ${first}`
    warnings.warn(pathOf(location), `${message}, services and probes that select ports by name will use ${first}`)
  }
}

function portLocationsOf(list: string, containers: readonly Container[] | undefined): PortLocation[] {
  const locations: PortLocation[] = []
  containers?.forEach(({ ports }, container) => {
    ports?.forEach((port, index) => {
      locations.push({ list, container, index, port })
    })
  })
  return locations
}

function describeConflict(a: ContainerPort, b: ContainerPort): string | undefined {
  const [aIP, bIP] = [a.hostIP ?? '', b.hostIP ?? '']
  if (aIP === bIP && (a.hostPort ?? 0) === (b.hostPort ?? 0)) return 'duplicate'
  if (!a.hostPort || !b.hostPort) return 'overlapping'
  return a.hostPort === b.hostPort && (aIP === '') !== (bIP === '') ? 'dangerously ambiguous' : undefined
}

const formatAsGoStruct = ({
  name = '',
  hostPort = 0,
  containerPort,
  protocol = '',
  hostIP = ''
}: ContainerPort): string =>
  `{Name:${name} HostPort:${hostPort} ContainerPort:${containerPort} Protocol:${protocol} HostIP:${hostIP}}`
