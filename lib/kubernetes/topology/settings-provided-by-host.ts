// Describes the environment that the host process provides to a cluster, such as addresses, certificates and saved
// state.

import type { HostMount } from '../kubelet/index.js'
import type { AddressConfig } from '../network/index.js'
import type { NodeChanges } from './nodes.js'
import type { AddedController } from './user-controllers.js'

export interface ClusterEnvironment extends AddressConfig {
  readonly clusterId: string
  /** The store members that already have saved data. */
  readonly knownMembers?: readonly string[]
  readonly nodeChanges?: NodeChanges
  readonly controllers?: readonly AddedController[]
  readonly mounts?: readonly HostMount[]
  /**
   * The version of runc, and the machine's architecture (as Go names it) and kernel version. It is present only with
   * the `runc` runtime.
   */
  readonly runc?: { readonly version: string; readonly architecture: string; readonly kernelVersion: string }
  /** Distinguishes this process from any other that could run at the same time, even from a copy of its data. */
  readonly startId?: string | undefined
  readonly apiHost?: string // Default: 127.0.0.1.
  readonly apiPort: number
  readonly tls: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
  /** The CA that pods use to verify the API's certificate. The default is the client CA. */
  readonly rootCaPem?: string
  /** Signs service account tokens. The default is the key of the API's certificate. */
  readonly signingKeyPem?: string
  readonly issuers?: readonly string[] | undefined
  /** Signs the certificates that clients request. If absent, none are signed. */
  readonly authority?: KeyPair
  /**
   * The kubelets' serving certificate, and the API servers' client certificate for them. If absent, kubelets have no
   * servers.
   */
  readonly kubelets?: { readonly server: KeyPair; readonly client: KeyPair }
  /** The API servers' client certificate for aggregated API servers, and its CA. */
  readonly frontProxy?: KeyPair & { readonly caPem: string }
  /** If this is set, simulated containers model a server that listens this long after its start. */
  readonly listenAfterMs?: number
  /**
   * Whether sockets are simulated. Simulated containers can then be called, so their cluster has kube-proxies and DNS.
   */
  readonly hasSimulatedSockets?: true
  /**
   * Whether actors run on real threads. These cost memory and startup time, so all but the first few nodes share them.
   */
  readonly hasThreads?: true
  /** Whether the control plane and the kubelets run in the main thread. */
  readonly usesMainThread?: true
  /** Whether the user's images are mocks, in pods that are otherwise simulated. */
  readonly runsMocks?: true
  /** The main thread's control socket. The simulator has none. */
  readonly controlSocket?: string
  /** The actor that records the request history, if there is one. */
  readonly history?: string
  /** The dashboard, if there is one. `client` is its API client certificate for logs and terminals. */
  readonly page?:
    | {
        readonly port: number
        readonly token: string
        readonly controlSocket: string
        readonly client?: KeyPair | undefined
      }
    | undefined
}

/** The environment of a simulated cluster. It needs no real certificates, because it cannot be reached from outside. */
export const simulatedEnvironment: ClusterEnvironment = {
  clusterId: 'simulated',
  podOctet: 10,
  serviceOctet: 96,
  apiPort: 6443,
  tls: { certPem: '', keyPem: '', clientCaPem: '' },
  authority: { certPem: '', keyPem: '' }
}

/**
 * The playground and experiments run the cluster's network too. The seeds of `kabuki sim` call no Service, so they do
 * not.
 */
export const networkedEnvironment: ClusterEnvironment = { ...simulatedEnvironment, hasSimulatedSockets: true }

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}
