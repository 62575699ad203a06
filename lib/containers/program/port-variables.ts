// PortVariables: how a program learns on which ports of the host it is to listen for the ports that its container declares. Pure.

import type { Transport } from '../../io/sockets/index.js'
import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'

export interface ProgramPort {
  readonly port: number // In the cluster.
  readonly transport: Transport
  readonly name?: string
}

/** The ports of a container. The first is the one for `PORT`: the one that the pod's own `PORT` names, even if it is not declared. */
export function programPorts({ ports, env }: Pick<ContainerConfig, 'ports' | 'env'>): readonly ProgramPort[] {
  const declared = ports.flatMap(({ containerPort: port, protocol: transport, name }): ProgramPort[] =>
    transport === 'TCP' || transport === 'UDP' ? [{ port, transport, ...(name !== undefined && { name }) }] : []
  )
  const named = Number(env.PORT)
  if (!(Number.isInteger(named) && named > 0 && named < 65_536)) return declared
  const first = declared.filter(({ port }) => port === named)
  return [...(first.length > 0 ? first : [{ port: named, transport: 'TCP' } as const]), ...declared.filter(({ port }) => port !== named)]
}

/** `PORT_8080`, and `PORT_METRICS` for a port with that name. `onHost`: by the port in the cluster. */
export function portVariables(ports: readonly ProgramPort[], onHost: ReadonlyMap<number, number>): Record<string, string> {
  const variables: Record<string, string> = {}
  for (const { port, name } of ports) {
    for (const key of [String(port), ...(name === undefined ? [] : [name.toUpperCase().replaceAll('-', '_')])])
      variables[`PORT_${key}`] = String(onHost.get(port))
  }
  return variables
}
