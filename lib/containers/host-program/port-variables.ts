// Builds the environment variables that tell a host program which host port to listen on for each declared container
// port.

import type { Transport } from '../../io/sockets/index.js'
import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'

export interface ProgramPort {
  readonly port: number // The port number as seen in the cluster.
  readonly transport: Transport
  readonly name?: string
}

/**
 * Returns a container's ports. The first is used for `PORT`. If the pod sets `PORT` itself, that port comes first even
 * if it is not declared.
 */
export function programPorts({ ports, env }: Pick<ContainerConfig, 'ports' | 'env'>): readonly ProgramPort[] {
  const declared = ports.flatMap(({ containerPort: port, protocol: transport, name }): ProgramPort[] =>
    transport === 'TCP' || transport === 'UDP' ? [{ port, transport, ...(name !== undefined && { name }) }] : []
  )
  const envPort = Number(env.PORT)
  if (!(Number.isInteger(envPort) && envPort > 0 && envPort < 65_536)) return declared
  const first = declared.filter(({ port }) => port === envPort)
  return [
    ...(first.length > 0 ? first : [{ port: envPort, transport: 'TCP' } as const]),
    ...declared.filter(({ port }) => port !== envPort)
  ]
}

/**
 * Returns variables such as `PORT_8080`, and `PORT_METRICS` for a named port. `hostPorts` maps container ports to host
 * ports.
 */
export function portVariables(
  ports: readonly ProgramPort[],
  hostPorts: ReadonlyMap<number, number>
): Record<string, string> {
  const variables: Record<string, string> = {}
  for (const { port, name } of ports) {
    for (const key of [String(port), ...(name === undefined ? [] : [name.toUpperCase().replaceAll('-', '_')])])
      variables[`PORT_${key}`] = String(hostPorts.get(port))
  }
  return variables
}
