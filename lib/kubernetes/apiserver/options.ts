// Defines all options of an apiserver. No subfolder imports them, because `component-wiring.ts` passes each component
// only what it needs.

import type { CpuOptions, Ref } from '../../runtime/actor/index.js'
import type { StoreRef } from '../../store/storage/index.js'
import type { Gates } from '../feature-gates/index.js'
import type { Kind } from '../kinds/index.js'
import type { ServiceRanges } from './admission/services/look-up-ranges-and-ips.js'
import type { AuditSettings } from './audit/audit-log.js'
import type { AuthenticatorSettings } from './authentication/token-authenticator.js'
import type { StaticToken } from './authentication/user.js'
import type { AuthorizerSettings } from './authorization/authorizers.js'
import type { HistoryProtocol } from './context/request-history-entry.js'
import type { KubeletAccess, KubeletClientCredentials } from './remote/https-client.js'
import type { EncryptionSettings } from './storage/encryption/configuration.js'
import type { FindStores, StoreClientTiming } from './storage/store-client.js'

export interface ServerOptions {
  readonly kinds: readonly Kind[]
  /** The enabled feature gates. `kinds` must have been created with the same gates. */
  readonly gates: Gates
  readonly stores: readonly StoreRef[]
  /** Returns the current members of the store, or none if they are unknown. */
  readonly findStores?: FindStores | undefined
  /** Without this, work has no price. */
  readonly cpu?: CpuOptions | undefined
  readonly storeTiming?: Partial<StoreClientTiming>
  /** Set if servers in other processes, with other clocks, may use the same store. */
  readonly isShared?: boolean | undefined
  /** The advertised addresses of this process's API servers, if it has several. */
  readonly replicas?: readonly string[] | undefined
  readonly ranges: ServiceRanges
  /** The key that signs service account tokens. Without it, no tokens are issued. */
  readonly signingKeyPem?: string | undefined
  /**
   * The accepted issuers of service account tokens. New tokens use the first. The default is upstream's usual URL of
   * the API.
   */
  readonly issuers?: readonly string[] | undefined
  /** The client certificate that the server presents to kubelets. */
  readonly kubeletClient?: KubeletAccess | undefined
  /** The client certificate that the server presents to aggregated API servers. */
  readonly frontProxy?: KubeletClientCredentials | undefined
  /** The CA that signs client certificates. */
  readonly clientCaPem?: string | undefined
  /** The tokens and users from the static token file. */
  readonly listedTokens?: readonly StaticToken[] | undefined
  /** The optional admission plugins to enable. */
  readonly admissionPlugins?: readonly string[] | undefined
  /** The default admission plugins to disable. */
  readonly disabledAdmissionPlugins?: readonly string[] | undefined
  /** The cluster-wide limits on pods and events. Only tests lower them. */
  readonly limits?: { readonly podsMax?: number; readonly eventsMax?: number } | undefined
  readonly settings?: ApiserverSettings | undefined
  /** The socket on which the main thread serves the API group kabuki.dev. Without it, that group is not served. */
  readonly controlSocket?: string | undefined
  /** The actor that records the served requests. Without it, they are not recorded. */
  readonly history?: Ref<HistoryProtocol> | undefined
  /** Allows every request on which no authorizer has an opinion, like upstream's authorization mode AlwaysAllow. */
  readonly allowsAll?: boolean | undefined
}

/** Settings from kube-apiserver's flags and the files that they name. All are off by default. */
export interface ApiserverSettings extends AuthenticatorSettings {
  /** The flags as they were given, for /flagz. */
  readonly flags?: Readonly<Record<string, string>>
  /** Which requests are logged, and where. */
  readonly audit?: AuditSettings
  /** Which objects are stored encrypted. */
  readonly encryption?: EncryptionSettings
  /** The authorizers, in order. Default: Node and RBAC. */
  readonly authorizers?: readonly AuthorizerSettings[]
  /** The Lease by which schedulers elect their leader, if their configuration names one. */
  readonly schedulerLease?: string
  /** Runs as a standalone kube-apiserver, with no controllers or nodes and nothing that stands in for them. */
  readonly isPlain?: boolean
}
