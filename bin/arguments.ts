// Arguments: what the words of a command line may be, and what is said of those that are not. Every command loads this: it loads little.

import { InvalidArgumentError, Option } from 'commander'
import { dataDirDefault } from '../lib/cluster/index.js'
import {
  defaultVersion,
  kubernetesVersions,
  parseVersion,
  type Switches,
  switchesOf,
  versionVariable
} from '../lib/kubernetes/gates/index.js'
import type { ProxyMode } from '../lib/kubernetes/proxy/index.js'
import { formatDuration, parseDuration } from '../lib/runtime/std/index.js'
import { isServiceRange, rangeForm } from './settings/service-range.js'

const dayMs = 86_400_000
/** What a timer can wait for: 2^31 ms. */
export const timerMsMax = 24 * dayMs

/** How far the clock can be moved at a time: ten years. */
export const advanceMsMax = 3_650 * dayMs

export const count = (least: number, most: number) => (text: string) => {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (!(value >= least && value <= most)) throw new InvalidArgumentError(`a whole number from ${least} to ${most}`)
  return value
}

export const scale = (text: string): number => {
  const value = Number(text)
  if (!(value > 0 && value <= 60)) throw new InvalidArgumentError('a number above 0 and up to 60')
  return value
}

export const duration =
  (mostMs = timerMsMax, leastMs = 0) =>
  (text: string): number => {
    const ms = parseDuration(text)
    if (ms === undefined) throw new InvalidArgumentError('a duration such as 500ms, 30s, 5m or 1h30m')
    if (ms > mostMs) throw new InvalidArgumentError(`at most ${mostMs < dayMs ? formatDuration(mostMs) : `${mostMs / dayMs} days`}`)
    if (ms < leastMs) throw new InvalidArgumentError(`at least ${leastMs} ms`)
    return ms
  }

export const odd = (text: string): number => {
  const value = count(1, 7)(text)
  if (value % 2 === 0) throw new InvalidArgumentError('an odd number: a store needs a majority')
  return value
}

/** Of a file or directory. `"$UNSET"` is none, and would mean the current directory. */
export const filePath = (text: string): string => {
  if (text === '') throw new InvalidArgumentError('the name of a file or directory')
  return text
}

/** They are values of labels. */
export const httpUrl = (text: string): string => {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') throw new InvalidArgumentError('a URL that begins with http:// or https://')
  if (url.username !== '' || url.password !== '') throw new InvalidArgumentError('a URL without a user: send a header Authorization')
  return url.href
}

/** As upstream's kubelet takes them: `a:1,b:2`. */
export const httpHeaders = (text: string, before: readonly string[] = []): readonly string[] => {
  const lines = text.split(',')
  if (!lines.every(line => /^ *[\w!#$%&'*+.^`|~-]+ *:[ -~]*$/.test(line))) throw new InvalidArgumentError('name:value, with commas between')
  return [...before, ...lines]
}

export const zones = (text: string): readonly string[] => {
  const names = text.split(',')
  if (!names.every(name => /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/.test(name)))
    throw new InvalidArgumentError('names of letters and digits, with commas between: a,b,c')
  return names
}

/** Of services. */
export const serviceRange = (text: string): string => {
  if (!isServiceRange(text)) throw new InvalidArgumentError(rangeForm)
  return text
}

/** A machine's name says enough. */
export const memberAddress = (name: string): string => (name.includes('/') ? name : `${name}/store`)
export const memberAddresses = (text: string): readonly string[] => text.split(',').map(memberAddress)
export const newMembers = (text: string): readonly string[] | number => (/^\d+$/.test(text) ? count(0, 7)(text) : memberAddresses(text))

// Options that many commands have ---------------------------------------------------------------------

export const dataDir = (): Option =>
  new Option('--data-dir <directory>', 'where the cluster keeps its data').argParser(filePath).default(dataDirDefault)
/** Shown as people write it. */
export const length = (flags: string, description: string, defaultMs: number): Option =>
  new Option(flags, description).argParser(duration()).default(defaultMs, formatDuration(defaultMs))
export const output = (): Option => new Option('-o, --output <format>', 'how to print').choices(['text', 'json']).default('text')

/** What each does with a connection; the compiler sees to it that all are here. */
export const proxyModes: Readonly<Record<ProxyMode, string>> = {
  userspace: 'each endpoint in turn, and the next if one does not answer',
  iptables: 'one endpoint by chance; if it is dead, the connection fails',
  'ipvs-rr': 'each endpoint in turn; if it is dead, the connection fails',
  'ipvs-lc': 'the endpoint with the fewest connections',
  'ipvs-dh': 'always the same endpoint for an address that is dialled',
  'ipvs-sh': 'always the same endpoint for a client'
}

/** Of features or of API versions, as kube-apiserver takes them. */
export const switches =
  (example: string, unsaid?: 'true') =>
  (text: string): Switches => {
    try {
      return switchesOf(text, unsaid)
    } catch {
      throw new InvalidArgumentError(`names with true or false, and commas between: ${example}=true`)
    }
  }

export const kubernetesVersion = (): Option =>
  new Option(
    '--kubernetes-version <version>',
    `${kubernetesVersions.join(', ')} or latest (default: $${versionVariable}, or ${defaultVersion})`
  ).argParser(text => {
    try {
      return parseVersion(text)
    } catch {
      throw new InvalidArgumentError(`${kubernetesVersions.join(', ')} or latest`)
    }
  })
