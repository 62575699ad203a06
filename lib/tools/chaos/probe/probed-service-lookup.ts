// Looks up the ports, endpoints and containers of a probed Service. Both simulated clusters and clusters on threads use
// it.

import type { Container, EndpointSlice, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { explainUnproxied } from '../../../kubernetes/proxy/index.js'
import type { Probe, ProbeCallResult } from './availability-probe.js'
import { couldBeWorse } from './doubts.js'

export interface ServiceView {
  readonly service: Service | undefined
  readonly slices: readonly EndpointSlice[]
}

export const noServiceMessage = 'there is no such Service'
export const noEndpointMessage = 'it has no ready endpoint'

export const isHeadless = (service: Service | undefined): boolean => service?.spec.clusterIP === 'None'

export const readyAddresses = ({ slices }: ServiceView): string[] =>
  slices
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap(({ conditions, addresses }) => (conditions?.ready === false ? [] : addresses))

/**
 * Returns the port to dial, or an error message if there is none. The clients of a headless Service dial the pods' own
 * ports.
 */
export function resolveProbePort({ port }: Probe, view: ServiceView): number | string {
  const { service, slices } = view
  if (service === undefined) return noServiceMessage
  const isTcp = ({ protocol = 'TCP' }: { readonly protocol?: string }): boolean => protocol === 'TCP'
  const ports = (service.spec.ports ?? []).filter(isTcp)
  if (isHeadless(service)) {
    const first = slices
      .flatMap(slice => slice.ports ?? [])
      .find(candidate => isTcp(candidate) && (candidate.name ?? '') === (ports[0]?.name ?? ''))
    return port ?? first?.port ?? (ports.length > 0 ? noEndpointMessage : 'it has no TCP port: add :PORT to the probe')
  }
  const noRulesReason = explainUnproxied(service)
  if (noRulesReason !== undefined) return `it ${noRulesReason}`
  return (
    ports.find(candidate => candidate.port === (port ?? candidate.port))?.port ??
    `it has no TCP port${port === undefined ? '' : ` ${port}`}`
  )
}

/** The pods' port that a call to `port` reaches, as a number or a name. */
export const targetPortOf = (service: Service | undefined, port: number): number | string =>
  isHeadless(service)
    ? port
    : (service?.spec.ports?.find(candidate => candidate.port === port && (candidate.protocol ?? 'TCP') === 'TCP')
        ?.targetPort ?? port)

/** The container that declares the port, or else the first. */
export function servingContainerOf({ spec }: Pick<Pod, 'spec'>, targetPort: number | string | undefined): Container {
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
  const declares = ({ ports }: Container): boolean =>
    ports?.some(({ name, containerPort }) => (typeof targetPort === 'string' ? name : containerPort) === targetPort) ===
    true
  return [...spec.containers, ...sidecars].find(declares) ?? (spec.containers[0] as Container)
}

/**
 * Returns the serving container, and those whose port it is configured to call on localhost, such as a database's
 * proxy.
 */
export function containersNeededFor(pod: Pick<Pod, 'spec'>, targetPort: number | string | undefined): Container[] {
  const server = servingContainerOf(pod, targetPort)
  const settings = JSON.stringify([server.command, server.args, server.env])
  const ports = [...settings.matchAll(/(?:localhost|127\.0\.0\.1):(\d+)/g)].map(([, port]) => Number(port))
  return [
    server,
    ...pod.spec.containers.filter(
      other => other !== server && other.ports?.some(port => ports.includes(port.containerPort))
    )
  ]
}

/** Warns that a TCP probe cannot detect a paused server. `actions` lists the actions of the run's faults. */
export const pauseWarnings = ({ protocol }: Probe, actions: readonly string[]): string[] =>
  protocol === 'tcp' && actions.includes('pause')
    ? ['a paused server still accepts TCP connections: to see whether it responds, use HTTP or a command']
    : []

/**
 * Says that NetworkPolicies are not applied to a probe. Its client has no labels or namespace, so no policy could allow
 * it.
 */
export function bypassedPolicyNotes({ via, from }: Probe): Pick<ProbeCallResult, 'doubts'> {
  if (from !== undefined) return {}
  const advice = via === undefined ? 'add `from: pod/NAME` to it' : 'replace its `via` by `from: pod/NAME`'
  return { doubts: [couldBeWorse(`NetworkPolicies do not apply to this probe: to test them, ${advice}`)] }
}
