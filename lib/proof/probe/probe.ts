// Defines a probe: which Service is called, and from which node.

export interface Probe {
  /** As it was written. */
  readonly text: string
  readonly namespace: string
  readonly name: string
  /** Absent: its first TCP port. */
  readonly port?: number
  readonly path: string
}

export interface ProbeAnswer {
  readonly isAnswered: boolean
  /** Empty if it was answered. */
  readonly why: string
}

export const probeEveryMs = 100
/** A later answer counts as none. */
export const probeTimeoutMs = 1_000

const label = '[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?'
const form = new RegExp(`^(?:services?|svc)/(${label})(?:\\.(${label}))?(?::(\\d{1,5}))?(/[!-~]{0,1000})?$`)

/** Reads `service/web` or `service/web.shop:8080/healthz`. A string says what was expected instead. */
export function readProbe(text: string): Probe | string {
  const [, name, namespace = 'default', digits, path = '/'] = form.exec(text) ?? []
  if (name === undefined) return 'service/NAME[.NAMESPACE][:PORT][/PATH], such as service/web'
  if (digits === undefined) return { text, namespace, name, path }
  const port = Number(digits)
  return port >= 1 && port <= 65_535 ? { text, namespace, name, port, path } : 'a port from 1 to 65535'
}

/**
 * The nodes in the order in which a call is tried from them: those with the fewest broken ways (`from>to`) come first. A probe
 * measures the Service, so its caller stays out of the faults as far as it can.
 */
export function callersOf(nodes: readonly string[], brokenWays: readonly string[]): string[] {
  const counts = new Map<string, number>()
  for (const machine of brokenWays.flatMap(way => way.split('>'))) counts.set(machine, (counts.get(machine) ?? 0) + 1)
  return nodes.toSorted((a, b) => (counts.get(a) ?? 0) - (counts.get(b) ?? 0))
}
