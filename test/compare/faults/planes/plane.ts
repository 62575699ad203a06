// Defines what a probe can do to a cluster, whether it is upstream's, kabuki's on threads, or kabuki's in the
// simulator.
//
// Every cluster has the same layout. `control-0`, `control-1` and `control-2` each run a store member. The first two
// also run an API server, a controller manager and a scheduler. At the start, the store's leader is on `control-2`, and
// the other leaders are on `control-0`. Nodes are named `worker-1` and so on, and prefer the API server of `control-0`.

export interface PlaneOptions {
  readonly nodes: number
  /** Upstream's nodes run kube-proxy only if this is set. The simulator has none. */
  readonly hasProxies?: true
  /** The control plane is restarted from a backup, which the simulator cannot do. */
  readonly hasBackups?: true
  readonly storeQuotaBytes?: number
}

export interface PlaneRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: unknown
  /** The index of the API server. */
  readonly server: number
  readonly timeoutS: number
}

/** `refused` means that the connection was refused or reset. */
export type Status = number | 'refused' | 'no response'

export interface PlaneResponse {
  readonly status: Status
  readonly text: string
}

/** A watch is `closed` if its response ends properly. Otherwise it is `broken`, or has the status that rejected it. */
export type WatchEnd = 'closed' | 'broken' | Status

export interface WatchListener {
  onOpen(): void
  onEvent(event: { readonly type: string; readonly object: any }): void
  onEnd(end: WatchEnd): void
}

/**
 * `kill` and `stop` keep a component down. `restart` kills it and starts it again. A component is named `MACHINE/ROLE`.
 * The role `containers` is a node's runtime, whose containers die with it.
 */
export type ProcessAction = 'kill' | 'stop' | 'pause' | 'restart'

export type PlaneFault =
  | { readonly action: ProcessAction | 'fill-disk'; readonly target: string }
  | { readonly action: 'slow-disk'; readonly target: string; readonly delayMs: number }
  /**
   * Drops the packets between a machine and the control machines, or only those in one direction. The probe still
   * reaches every machine.
   */
  | { readonly action: 'partition'; readonly target: string; readonly direction?: 'to' | 'from' }
  /** Drops this share of the packets between a machine and the control machines, in each direction. */
  | { readonly action: 'lose'; readonly target: string; readonly share: number }
  /** The target is a node. After `power-off`, it stays down. */
  | { readonly action: 'reboot' | 'power-off'; readonly target: string }

/** A restore during which only the store's members stop. */
export interface LiveRestore {
  /** Raises the revision by `revisionBump`, and marks the earlier ones as compacted. */
  readonly isBumped: boolean
}

export const revisionBump = 1_000_000_000

export interface Plane {
  nowS(): number
  sleep(seconds: number): Promise<void>
  send(request: PlaneRequest): Promise<PlaneResponse>
  watch(server: number, path: string, listener: WatchListener): void
  inject(fault: PlaneFault): Promise<void>
  /** Ends all faults, or those that keep one component down. */
  heal(component?: string): Promise<void>
  /** Resolves to the machine of the store's leader. */
  storeLeader(): Promise<string | undefined>
  /** Saves a backup, and resolves to a function that restores it. Without `live`, that restarts the control plane. */
  backUp(): Promise<(live?: LiveRestore) => Promise<void>>
  /** The name of an image that serves HTTP on port 80. */
  readonly webImage: string
  /** The name of an image that has a shell. */
  readonly shellImage: string
  /** Resolves to the namespace of each container that really runs, whatever the API says. */
  runningContainers(): Promise<string[]>
  /** Starts a server that accepts connections and never responds, and resolves to a webhook's `clientConfig` for it. */
  startHangingServer(): Promise<object>
  /** Runs the probes, and then removes the cluster. */
  use<T>(work: () => Promise<T>): Promise<T>
}

/** A container is counted as running on upstream if it has its namespace in this variable. */
export const containerMarker = 'PROBE_NAMESPACE'

export const controlMachines = ['control-0', 'control-1', 'control-2']

export const contentTypeOf = (method: string): string =>
  method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'

export const leasePath = (role: string): string =>
  `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-${role}`

/** Both upstream's and kabuki's identities begin with the name of the machine. */
export const machineOfHolder = (lease: any): string | undefined =>
  /^control-\d/.exec(lease?.spec?.holderIdentity ?? '')?.[0]

/** Polls until the condition holds. It throws, because a cluster that cannot be set up gives no results. */
export async function waitUntil(
  plane: Pick<Plane, 'nowS' | 'sleep'>,
  description: string,
  isTrue: () => Promise<unknown>,
  limitS = 180
): Promise<void> {
  const endS = plane.nowS() + limitS
  while (!(await isTrue())) {
    if (plane.nowS() > endS) throw new Error(`not within ${limitS} s: ${description}`)
    await plane.sleep(0.25)
  }
}

/** Resolves to the object, or to undefined if the request fails. */
export async function read(plane: Pick<Plane, 'send'>, path: string, server = 0): Promise<any> {
  const { status, text } = await plane.send({ method: 'GET', path, server, timeoutS: 3 })
  return status === 200 ? JSON.parse(text) : undefined
}
