// Finds the fields of a probe that only a server can check. A simulated container runs none, and would ignore them.

import type { Probe } from '../probe/index.js'
import type { Experiment } from './experiment.js'

export interface ServerField {
  /** The name of the field in a probe. */
  readonly name: string
  readonly description: string
}

/** The Ingress router is real, and checks the path and the host. A pod looks up the host. */
export function serverFieldsOf({ command, statuses, body, path, host, via, from }: Probe): ServerField[] {
  const isRouted = via === 'ingress'
  const fields = [
    { name: 'command', description: 'a command', isSet: command !== undefined },
    { name: 'status', description: 'a status', isSet: statuses !== undefined },
    { name: 'body', description: 'a body', isSet: body !== undefined },
    { name: 'call', description: 'a path', isSet: path !== '/' && !isRouted },
    { name: 'host', description: 'a host', isSet: host !== undefined && !isRouted && from === undefined }
  ]
  return fields.filter(({ isSet }) => isSet)
}

export const describeUncheckedField = ({ description }: ServerField, advice: string): string =>
  `simulated containers run no server, so a probe cannot have ${description}: ${advice}`

/** Returns the path and the problem of each such field in an experiment. */
export function findServerFields({ probes }: Experiment, advice: string): { path: string; problem: string }[] {
  return probes.flatMap(({ call, path }) =>
    (typeof call === 'string' ? [] : serverFieldsOf(call)).map(field => ({
      path: `${path}.${field.name}`,
      problem: describeUncheckedField(field, advice)
    }))
  )
}
