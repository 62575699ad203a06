// Describes a kabuki process that asks to join the cluster recorded in an external etcd.

import { hostname } from 'node:os'
import type { ApiserverSettings } from '../../../kubernetes/apiserver/index.js'
import { minorOf, resolveGates } from '../../../kubernetes/feature-gates/index.js'
import { routedRanges } from '../../../kubernetes/network/index.js'
import type { ClusterConfig } from '../../../kubernetes/topology/index.js'
import type { ClusterOptions } from '../cluster-options.js'
import type { ClusterFacts } from '../data-dir.js'
import {
  type ClusterMember,
  clockMovedReason,
  type JoinCandidate,
  type SharedSettings,
  servicesSetting
} from './membership-record-and-join-rules.js'
import { digestOf, keyDigest, type MemberKeys } from './shared-cluster-keys.js'

export interface MemberStartup {
  readonly shape: ClusterConfig
  readonly options: ClusterOptions
  /** This is undefined if the data directory is new. */
  readonly facts: ClusterFacts | undefined
  readonly keys: MemberKeys | undefined
  readonly authority: string
  readonly port: number
}

/**
 * Earlier releases did not record that the clock was moved, so this is inferred from the clock offset. A smaller offset
 * may come from a correction of the machine's clock.
 */
const clockOffsetThresholdMs = 60_000

export function candidateOf(start: MemberStartup): JoinCandidate {
  const { shape, options, facts, keys, authority, port } = start
  const { advertiseAddress: address, settings } = shape
  const isEphemeral = options.dataDir === undefined
  return {
    member: {
      id: facts?.id ?? '',
      host: hostname(),
      address,
      port,
      kubernetesMinor: minorOf(shape.kubernetesVersion),
      isEphemeral,
      encryption: keyDigests(settings.encryption)
    },
    authority,
    keysOf: keys?.cluster,
    memberOf: facts?.memberOf,
    settings: sharedSettingsOf(start),
    aloneBecause: singleMemberReason(start)
  }
}

const serviceCidrOf = ({ serviceCidr, advertiseAddress, runtime }: ClusterConfig): string =>
  serviceCidr || (advertiseAddress === undefined && runtime !== 'runc' ? '' : routedRanges.services)

function singleMemberReason({ shape, options, facts, keys }: MemberStartup): string | undefined {
  const isAhead = keys === undefined && (facts?.clockOffsetMs ?? 0) > clockOffsetThresholdMs
  if (shape.runtime === 'runc') return '--runtime runc keeps pods in a network of one process'
  if (shape.zones.length > 0) return 'the cloud of --zones knows the nodes of one process'
  if (facts?.isClockMoved === true || isAhead || (options.timeScale ?? 1) !== 1) return clockMovedReason
  if (serviceCidrOf(shape) !== '') return undefined
  return `its Services have loopback addresses, which belong to one process. Start every member, from the first start on, with --advertise-address, or on one machine with --service-cluster-ip-range ${routedRanges.services}`
}

export function sharedSettingsOf({
  shape,
  options,
  keys
}: Pick<MemberStartup, 'shape' | 'options' | 'keys'>): SharedSettings {
  const { tokens } = options.credentials ?? {}
  // A configuration file that is reloaded at run time cannot be compared between members.
  const { authentication } = shape.settings
  const signingKeyPem = tokens?.signingKeyPem ?? keys?.signingKeyPem
  const joinSorted = (names: Iterable<string>): string => [...names].sort().join(',')
  const { leaderElection } = (shape.schedulerConfiguration ?? {}) as {
    readonly leaderElection?: { readonly resourceName?: string } | null
  }
  return {
    fixed: {
      '--advertise-address': shape.advertiseAddress === undefined ? '' : 'one',
      [servicesSetting]: serviceCidrOf(shape),
      'the issuers of tokens': tokens?.issuers.join(',') ?? '',
      ...(signingKeyPem !== undefined && { 'the key for tokens': keyDigest(signingKeyPem).slice(0, 16) })
    },
    agreed: {
      '--feature-gates and --runtime-config': joinSorted(resolveGates(shape).enabled),
      ...(authentication?.file === undefined && {
        'the OIDC issuers': joinSorted(authentication?.issuers.map(({ url }) => url) ?? [])
      }),
      '--node-grace': `${shape.nodeGraceMs / 1000}s`,
      '--controllers': joinSorted(shape.controllers),
      'the authorizers': shape.allowsAll
        ? 'AlwaysAllow'
        : (shape.settings.authorizers?.map(({ type }) => type).join(',') ?? 'Node,RBAC'),
      'the admission plugins': joinSorted([
        ...shape.admissionPlugins,
        ...shape.disabledAdmissionPlugins.map(name => `-${name}`)
      ]),
      "the scheduler's Lease": leaderElection?.resourceName ?? 'kube-scheduler'
    }
  }
}

function keyDigests(encryption: ApiserverSettings['encryption']): ClusterMember['encryption'] {
  if (encryption?.file !== undefined) return undefined
  const entries = (encryption?.sealings ?? []).map(({ name, providers }) => [
    name,
    providers.map(({ prefix, secret = '' }) => prefix && digestOf(prefix + secret))
  ])
  return Object.fromEntries(entries.reverse()) // If a resource has several entries, the first one wins.
}
