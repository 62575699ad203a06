// Serving: what every verb needs of the server, and one call of it.

import type { Context, JoinProtocol, Joins } from '../../runtime/actor/index.js'
import type { HttpOwner, SentHeaders } from '../../runtime/ports/index.js'
import type { StoreRef } from '../../store/storage/index.js'
import type { ApiProtocol } from '../client/index.js'
import type { Gates } from '../gates/index.js'
import type { Kind } from '../kinds/index.js'
import type { Schemas } from '../object/index.js'
import type { User } from './access/authentication.js'
import type { Authorizer } from './access/authorizer.js'
import type { AuthorizerSettings } from './access/authorizers.js'
import type { PodRelations } from './access/pod-relations.js'
import type { RoleIndex } from './access/role-index.js'
import type { SigningKey } from './access/signing-key.js'
import type { ListedToken } from './access/token-file.js'
import type { AdmissionChain } from './admission/admission.js'
import type { Remotes } from './aggregation/remotes.js'
import type { AuditLog, AuditSettings } from './audit/audit-log.js'
import type { AuditedRequest } from './audit/audited-request.js'
import type { AskedWatch } from './cache/broadcast.js'
import type { Reached } from './cache/feed.js'
import type { FindStores, StoreClient } from './cache/store-client.js'
import type { Cacher, WatchCache } from './cache/watch-cache.js'
import type { Catalogue, Resource } from './catalogue.js'
import type { CrdRegistry } from './custom/definitions.js'
import type { Metrics } from './documents/metrics.js'
import type { FlowControl } from './fairness/gate.js'
import type { AuthenticationConfiguration } from './identity/configuration.js'
import type { RequestAuthenticator } from './identity/identity.js'
import type { ProxySettings } from './identity/proxied-user.js'
import type { TokenWebhookSettings } from './identity/webhook-tokens.js'
import type { Decoder } from './request/decoding.js'
import type { Pieces } from './request/list-pieces.js'
import type { Accepted } from './request/negotiation.js'
import type { ProtobufForm } from './request/protobuf.js'
import type { Query, ResourceRequest } from './request/request.js'
import type { EncryptionSettings } from './sealing/configuration.js'
import type { EncryptionTransformer } from './sealing/sealer.js'
import type { Handler } from './subresources.js'
import type { KeyedQueue, Ticket } from './turns.js'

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
