// Ground: what the process that runs a cluster provides to its plan.

import type { AddressGround } from '../kubernetes/network/index.js'
import type { AddedController } from './controllers.js'
import type { NodeChanges } from './nodes.js'

export interface ClusterGround extends AddressGround {
  readonly clusterId: string
  /** The members of the store that have saved something before. */
  readonly knownMembers?: readonly string[]
  /** The nodes that were added to its shape, or removed from it. */
  readonly nodeChanges?: NodeChanges
  /** The controllers of users that were added to it. */
  readonly controllers?: readonly AddedController[]
  /** Under the runtime runc: its version, and the machine's architecture (as Go names it) and kernel. */
  readonly runc?: { readonly version: string; readonly architecture: string; readonly kernelVersion: string }
  readonly manyLoopbacks: boolean
  /** All machines go by one clock, as in one process: then a leader may count on time. */
  readonly hasOneClock?: boolean
  /** Tells this process from every other that could run at the same time, also from one with a copy of its data. */
  readonly startId?: string | undefined
  readonly apiHost?: string // Default: 127.0.0.1.
  readonly apiPort: number
  readonly tls: { readonly certPem: string; readonly keyPem: string; readonly clientCaPem: string }
  /** What pods check the API's certificate by; default: the authority of clients. */
  readonly rootCaPem?: string
  /** Of the tokens of accounts; default: the key of the API's certificate. */
  readonly signingKeyPem?: string
  readonly issuers?: readonly string[] | undefined
  /** Signs the certificates that clients request. Absent: nobody does. */
  readonly authority?: KeyPair
  /** What kubelets show, and what apiservers show them. Absent: kubelets have no servers. */
  readonly kubelets?: { readonly server: KeyPair; readonly client: KeyPair }
  /** What apiservers show to servers of other API groups, and who signed it. Absent: nothing. */
  readonly frontProxy?: KeyPair & { readonly caPem: string }
  /** A thread takes memory and time: beyond the first few, nodes share them. */
  readonly hasThreads?: true
  /** Where the main thread answers. Absent: there is none, as in the simulator. */
  readonly controlSocket?: string
  /** The actor that keeps the history of requests. Absent: nobody does. */
  readonly history?: string
  /** Absent: nobody can look at it in a browser. `client`: what the page shows to the API for logs and terminals. */
  readonly page?:
    | { readonly port: number; readonly token: string; readonly controlSocket: string; readonly client?: KeyPair | undefined }
    | undefined
}

/** The ground of a simulated cluster, which nobody reaches from outside. */
export const simulatedGround: ClusterGround = {
  clusterId: 'simulated',
  podOctet: 10,
  serviceOctet: 96,
  manyLoopbacks: true,
  apiPort: 6443,
  tls: { certPem: '', keyPem: '', clientCaPem: '' },
  authority: { certPem: '', keyPem: '' }
}

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}
