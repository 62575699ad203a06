// Options: all that can be set of an apiserver. No subfolder imports them: the assembly hands each part its share.

import type { Ref } from '../../runtime/actor/index.js'
import type { StoreRef } from '../../store/storage/index.js'
import type { Gates } from '../gates/index.js'
import type { Kind } from '../kinds/index.js'
import type { ServiceRanges } from './admission/services/addresses.js'
import type { AuditSettings } from './audit/audit-log.js'
import type { AuthenticatorSettings } from './authentication/token-authenticator.js'
import type { ListedToken } from './authentication/token-file.js'
import type { AuthorizerSettings } from './authorization/authorizers.js'
import type { HistoryProtocol } from './context/history-entry.js'
import type { KubeletAccess, KubeletClient } from './remote/call.js'
import type { EncryptionSettings } from './storage/encryption/configuration.js'
import type { FindStores } from './storage/store-client.js'

export interface ServerOptions {
  readonly kinds: readonly Kind[]
  /** The open feature gates. `kinds` must have been made with the same. */
  readonly gates: Gates
  readonly stores: readonly StoreRef[]
  /** Finds the current members of the store; none if they are not known. */
  readonly findStores?: FindStores | undefined
  /** Servers of other processes, with other clocks, may use the same store. */
  readonly isShared?: boolean | undefined
  readonly ranges: ServiceRanges
  /** Signs the tokens of accounts; without it there are none. */
  readonly signingKeyPem?: string | undefined
  /** Service account tokens are issued by the first, and accepted from all. Default: upstream's usual address of the API. */
  readonly issuers?: readonly string[] | undefined
  /** The client certificate that it presents to kubelets. */
  readonly kubeletClient?: KubeletAccess | undefined
  /** The client certificate that it presents to aggregated API servers. */
  readonly frontProxy?: KubeletClient | undefined
  /** The authority of client certificates. */
  readonly clientCaPem?: string | undefined
  /** Users who show a token of a file. */
  readonly listedTokens?: readonly ListedToken[] | undefined
  /** Admission plugins that are there only where they are asked for. */
  readonly admissionPlugins?: readonly string[] | undefined
  /** Admission plugins that are not there, though they are by default. */
  readonly disabledAdmissionPlugins?: readonly string[] | undefined
  /** How many of them a cluster may have. Only tests ask for less than the default. */
  readonly limits?: { readonly podsMax?: number; readonly eventsMax?: number } | undefined
  readonly settings?: ApiserverSettings | undefined
  /** Where the main thread answers for the group kabuki.dev. Absent: that group is not served. */
  readonly controlSocket?: string | undefined
  /** Who is told of the requests that it serves. Absent: they are not recorded. */
  readonly history?: Ref<HistoryProtocol> | undefined
  /** Whoever no authorizer has an opinion on may do everything: upstream's authorization mode AlwaysAllow. */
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
