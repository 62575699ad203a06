// The options of a kubelet, except for those that only its container runtimes read.

import type { HttpListenOptions } from '../../io/http/index.js'
import type { ApiRef, ClientTiming } from '../client/index.js'
import type { NodeArgs } from './node/node-config.js'
import type { NodeIntervals } from './node/registration-and-heartbeat.js'
import type { PodFault } from './pod-faults.js'
import type { StaticPodsOptions } from './static-pods/static-pods.js'
import type { KubeletTiming } from './timing.js'

export interface KubeletOptions extends NodeArgs, StaticPodsOptions, Partial<NodeIntervals> {
  readonly apiservers: readonly ApiRef[]
  /** The node's pool, which the kubelet publishes for the pages. It is absent for the default pool. */
  readonly pool?: string
  readonly clientTiming?: Partial<ClientTiming> | undefined
  readonly timing?: Partial<KubeletTiming> | undefined
  /** Extra time on the cluster's clock that a pod takes to start and a container to stop. The default is 0. */
  readonly podDelayMs?: number
  /**
   * The kubelet's directory on the host. Plugins register through a socket in its `plugins_registry` folder. Without a
   * directory, no plugin can register.
   */
  readonly root?: string
  /** The TLS settings of the kubelet's HTTPS server. Without them, the server is not started. */
  readonly tls?: NonNullable<HttpListenOptions['tls']>
  /** Whether the machine was down before this start. The supervisor sets this. */
  readonly boot?: 'restarted' | 'replaced'
  /** Whether the node's pods ran before this cluster existed. The kubelet's first start then is no restart for them. */
  readonly inheritsPods?: boolean
  /** The supervisor sets this at each restart. */
  readonly restarts?: number
  /** The pod faults that are active when the kubelet starts. The supervisor sets this. */
  readonly faults?: readonly PodFault[]
}
