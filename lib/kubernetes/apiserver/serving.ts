// Serving: what every verb needs of the server, and one call of it.

import type { HttpOwner } from '../../io/http/index.js'
import type { SentHeaders } from '../../io/sockets/index.js'
import type { Context, JoinProtocol, Joins } from '../../runtime/actor/index.js'
import type { StoreRef } from '../../store/storage/index.js'
import type { ApiProtocol } from '../client/index.js'
import type { Gates } from '../gates/index.js'
import type { Kind } from '../kinds/index.js'
import type { Schemas } from '../object/index.js'
import type { AdmissionChain } from './admission/admission.js'
import type { Remotes } from './aggregation/remotes.js'
import type { AuditLog, AuditSettings } from './audit/audit-log.js'
import type { AuditedRequest } from './audit/audited-request.js'
import type { AuthenticationConfiguration } from './authentication/configuration.js'
import type { RequestAuthenticator } from './authentication/request-authenticator.js'
import type { ProxySettings } from './authentication/request-header.js'
import type { SigningKey } from './authentication/service-account/signing-key.js'
import type { ListedToken } from './authentication/token-file.js'
import type { TokenWebhookSettings } from './authentication/token-webhook.js'
import type { User } from './authentication/user.js'
import type { Authorizer } from './authorization/authorizer.js'
import type { AuthorizerSettings } from './authorization/authorizers.js'
import type { PodRelations } from './authorization/node/pod-relations.js'
import type { RoleIndex } from './authorization/rbac/role-index.js'
import type { CrdRegistry } from './crd/crd-registry.js'
import type { FlowControl } from './flowcontrol/flow-control.js'
import type { Metrics } from './monitoring/metrics.js'
import type { Decoder } from './request/decoding.js'
import type { Pieces } from './request/list-pieces.js'
import type { Accepted } from './request/negotiation.js'
import type { ProtobufForm } from './request/protobuf/protobuf.js'
import type { Query, ResourceRequest } from './request/request-info.js'
import type { Catalogue, Resource } from './resources/catalogue.js'
import type { EncryptionSettings } from './storage/encryption/configuration.js'
import type { EncryptionTransformer } from './storage/encryption/encryption-transformer.js'
import type { KeyedQueue, Ticket } from './storage/keyed-queue.js'
import type { FindStores, StoreClient } from './storage/store-client.js'
import type { Reached } from './storage/watch-cache/feed.js'
import type { Cacher, WatchCache } from './storage/watch-cache/watch-cache.js'
import type { Handler } from './subresources/handlers.js'
import type { AskedWatch } from './verbs/broadcast.js'

/** What an apiserver accepts: the API by message, the http port's events, and its own flows' waiting. */
export interface ServerProtocol extends ApiProtocol, HttpOwner, JoinProtocol {
  /** Answered when the cache holds all that was acknowledged before this was asked. Refused when the store cannot tell. */
  fresh(): Reached
  /** Answered when the cache has reached that revision. */
  reach(target: Reached): Reached
  /** Who watches what, and up to where all of them have been told. */
  watches(): { readonly revision: number; readonly watches: readonly AskedWatch[] }
  /** Answered when there are seats for that request. */
  seat(pass: { readonly id: number }): void
  /** Answered when that ticket is the first of its line. */
  turn(ticket: Ticket): void
  /** Values of the store as they are for clients; null: it cannot be decrypted. Only the root machine may ask, which judges what happened. */
  reveal(values: readonly { readonly key: string; readonly value: Uint8Array }[]): readonly (Uint8Array | null)[]
}

export type ServerTimer = 'bookmarks' | 'expiry'
export type ServerContext = Context<ServerProtocol, ServerTimer>

export interface ServerOptions {
  readonly kinds: readonly Kind[]
  /** Those that are open: the kinds are as they have them. */
  readonly gates: Gates
  readonly stores: readonly StoreRef[]
  /** Which there are by now; none if nobody knows. */
  readonly findStores?: FindStores | undefined
  readonly ranges: ServiceRanges
  /** Signs the tokens of accounts; without it there are none. */
  readonly signingKeyPem?: string | undefined
  /** What their tokens say of where they are from: the first, and all are believed; default: upstream's usual address of the API. */
  readonly issuers?: readonly string[] | undefined
  /** How it shows the kubelets who it is. */
  readonly kubeletClient?: KubeletClient | undefined
  /** How it shows servers of other groups who it is. */
  readonly frontProxy?: KubeletClient | undefined
  /** Who signs the certificates of clients. */
  readonly clientCaPem?: string | undefined
  /** Users who show a token of a file. */
  readonly listedTokens?: readonly ListedToken[] | undefined
  /** Admission plugins that are there only where they are asked for. */
  readonly admissionPlugins?: readonly string[] | undefined
  /** Admission plugins that are not there, though they are by default. */
  readonly disabledAdmissionPlugins?: readonly string[] | undefined
  readonly settings?: ApiserverSettings | undefined
  /** Whoever no authorizer has an opinion on may do everything: upstream's authorization mode AlwaysAllow. */
  readonly allowsAll?: boolean | undefined
}

/** What operators set up by flags of kube-apiserver and the files that these name. All of it is off by default. */
export interface ApiserverSettings {
  /** Which requests are written down, and where. */
  readonly audit?: AuditSettings
  /** Which objects are stored encrypted. */
  readonly encryption?: EncryptionSettings
  /** Secrets of machines that are to join say who somebody is. */
  readonly bootstrapTokens?: boolean
  /** Issuers of tokens, and whether anybody may ask who shows none. */
  readonly authentication?: AuthenticationSettings
  /** Another server says whose a token is. */
  readonly tokenWebhook?: TokenWebhookSettings
  /** Who says what somebody may do, in this order. Absent: nodes by their pods, and roles. */
  readonly authorizers?: readonly AuthorizerSettings[]
  /** The Lease by which schedulers elect their leader, if their configuration names one. */
  readonly schedulerLease?: string
  /** No controller and no node runs beside it, and it does nothing in their place: it is what kube-apiserver is alone. */
  readonly isPlain?: boolean
  /** Proxies that say whom they speak for. */
  readonly proxies?: ProxySettings
}

export interface AuthenticationSettings extends AuthenticationConfiguration {
  /** Its path; absent: it is not read again. */
  readonly file?: string
}

export interface KubeletClient {
  readonly certPem: string
  readonly keyPem: string
  readonly caPem: string
}

export interface Serving {
  readonly ctx: ServerContext
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly metrics: Metrics
  readonly definitions: CrdRegistry
  readonly store: StoreClient
  readonly transformer: EncryptionTransformer
  readonly settings: ApiserverSettings
  readonly authorizers: readonly Authorizer[]
  readonly audit: AuditLog | undefined
  readonly roles: RoleIndex
  readonly relations: PodRelations
  readonly admission: AdmissionChain
  readonly flowControl: FlowControl
  readonly keyedQueue: KeyedQueue
  readonly joins: Joins
  readonly ranges: ServiceRanges
  readonly gates: Gates
  /** Of the tokens of accounts; undefined: there are none. */
  readonly signingKey: SigningKey | undefined
  readonly issuers: readonly string[]
  readonly kubeletClient: KubeletClient | undefined
  readonly frontProxy: KubeletClient | undefined
  readonly clientCaPem: string | undefined
  readonly remotes: Remotes
  readonly listedTokens: ReadonlyMap<string, User>
  readonly authenticator: RequestAuthenticator
  readonly schemas: Schemas
  readonly decoders: Decoder
}

export interface ServiceRanges {
  /** One, or one of each family: `10.96.0.0/16`, `fd00:10:96::/112`. Services have addresses of the first unless they ask for others. */
  readonly serviceCidrs: readonly string[]
  readonly nodePortFirst: number
  readonly nodePortLast: number
}

/** One request of a resource being served. */
export interface Call {
  readonly user: User
  readonly resource: Resource
  readonly cacher: Cacher
  /** Of a subresource. */
  readonly handler: Handler | undefined
  readonly target: ResourceRequest
  readonly query: Query
  readonly accepted: Accepted
  /** Absent: the request is not written down. */
  readonly audited: AuditedRequest | undefined
  /** There if the client asks for it. */
  readonly protobuf: ProtobufForm | undefined
  readonly contentType: string | undefined
  readonly body: Uint8Array
  readonly deadlineMs: number
  /** Whoever the fields written are attributed to, unless the query says. */
  readonly agent: string
  readonly warnings: string[]
  /** It came by message: from a part of this cluster, not from a client. */
  readonly inside: boolean
}

/** More than the header of an answer has room for. */
const warningsMax = 256

/** Each is said once, however often a write is decided anew. */
export function warn({ warnings }: Call, texts: readonly string[]): void {
  for (const text of texts) if (warnings.length < warningsMax && !warnings.includes(text)) warnings.push(text)
}

export interface Reply {
  readonly status: number
  readonly contentType: string
  readonly body: Uint8Array
  /** Instead of `body`: it may be long. */
  readonly pieces?: Pieces
  readonly headers?: SentHeaders
}
