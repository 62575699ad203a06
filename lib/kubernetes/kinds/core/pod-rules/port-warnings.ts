// Warns about port numbers and port names that are declared more than once in a pod.

import { field } from '../../../object/index.js'
import type { Warnings } from '../../warnings.js'
import type { Container, ContainerPort, PodSpec } from '../pod-spec.js'

const { quote } = field
const othersMax = 32 // The number of earlier ports that each port is compared with. A response could not carry more warnings anyway.

interface Place {
  readonly list: string
  readonly container: number
  readonly index: number
  readonly port: ContainerPort
}

export function warnOfPorts(warnings: Warnings, spec: PodSpec): void {
  const places = [...placesOf('initContainers', spec.initContainers), ...placesOf('containers', spec.containers)]
  if (places.length === 0) return
  const pathOf = ({ list, container, index }: Place): string => `${list}[${container}].ports[${index}]`
  const byNumber = new Map<string, Place[]>()
  const byName = new Map<string, Place>()
  const named: [Place, Place][] = []
  for (const place of places) {
    const { port } = place
    if (port.hostIP && !port.hostPort) warnings.tell(pathOf(place), `hostIP set without hostPort: ${goText(port)}`)
    const key = `${port.containerPort}/${port.protocol}`
    const others = byNumber.get(key)
    if (others === undefined) byNumber.set(key, [place])
    else {
      for (const other of others) {
        const how = likeness(port, other.port)
        if (how !== undefined) warnings.tell(pathOf(place), `${how} port definition with ${warnings.path(pathOf(other))}`)
      }
      if (others.length < othersMax) others.push(place)
    }
    if (!port.name) continue
    const other = byName.get(port.name)
    if (other === undefined) byName.set(port.name, place)
    else named.push([place, other])
  }
  for (const [place, other] of named) {
    const first = warnings.path(pathOf(other))
    const what = `duplicate port name ${quote(place.port.name ?? '')} with ${first}`
    warnings.tell(pathOf(place), `${what}, services and probes that select ports by name will use ${first}`)
  }
}

function placesOf(list: string, containers: readonly Container[] | undefined): Place[] {
  const places: Place[] = []
  containers?.forEach(({ ports }, container) => {
    ports?.forEach((port, index) => {
      places.push({ list, container, index, port })
    })
  })
  return places
}

function likeness(a: ContainerPort, b: ContainerPort): string | undefined {
  const [aIP, bIP] = [a.hostIP ?? '', b.hostIP ?? '']
  if (aIP === bIP && (a.hostPort ?? 0) === (b.hostPort ?? 0)) return 'duplicate'
  if (!a.hostPort || !b.hostPort) return 'overlapping'
  return a.hostPort === b.hostPort && (aIP === '') !== (bIP === '') ? 'dangerously ambiguous' : undefined
}

const goText = ({ name = '', hostPort = 0, containerPort, protocol = '', hostIP = '' }: ContainerPort): string =>
  `{Name:${name} HostPort:${hostPort} ContainerPort:${containerPort} Protocol:${protocol} HostIP:${hostIP}}`
