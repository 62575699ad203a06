// Parsers for command-line values, and the options that many commands share. Every command loads this file, so it
// imports little.

import { InvalidArgumentError, Option } from 'commander'
import { dataDirDefault } from '../lib/hosts/threads/index.js'
import {
  type BooleanSettings,
  defaultVersion,
  kubernetesVersions,
  parseBooleanSettings,
  parseVersion,
  versionVariable
} from '../lib/kubernetes/feature-gates/index.js'
import type { ProxyMode } from '../lib/kubernetes/proxy/index.js'
import { formatDuration, parseDuration } from '../lib/runtime/std/index.js'
import { newMembersMax, toMemberAddress } from '../lib/store/operations/index.js'
import { isServiceRange, serviceRangeDescription } from './settings/service-ip-range.js'

const dayMs = 86_400_000
/** A Node.js timer supports delays below 2^31 ms, which is a little under 25 days. */
export const timerMsMax = 24 * dayMs

/** The clock advances by at most ten years at a time. */
export const advanceMsMax = 3_650 * dayMs

export const integerParser = (min: number, max: number) => (text: string) => {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (!(value >= min && value <= max)) throw new InvalidArgumentError(`a whole number from ${min} to ${max}`)
  return value
}

export const decimalParser = (min: number, max: number) => (text: string) => {
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (!(value >= min && value <= max)) throw new InvalidArgumentError(`a number from ${min} to ${max}`)
  return value
}

/** Turns `kubeApiQps` into `--kube-api-qps`. */
export const flagOfOption = (name: string): string => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`

export const parseTimeScale = (text: string): number => {
  const value = Number(text)
  if (!(value > 0 && value <= 60)) throw new InvalidArgumentError('a number above 0 and up to 60')
  return value
}

export const durationParser =
  (maxMs = timerMsMax, minMs = 0) =>
  (text: string): number => {
    const ms = parseDuration(text)
    if (ms === undefined) throw new InvalidArgumentError('a duration such as 500ms, 30s, 5m or 1h30m')
    if (ms > maxMs)
      throw new InvalidArgumentError(`at most ${maxMs < dayMs ? formatDuration(maxMs) : `${maxMs / dayMs} days`}`)
    if (ms < minMs) throw new InvalidArgumentError(`at least ${minMs} ms`)
    return ms
  }

export const parseOddCount = (text: string): number => {
  const value = integerParser(1, 7)(text)
  if (value % 2 === 0) throw new InvalidArgumentError('an odd number, because the store needs a majority')
  return value
}

/** Rejects the empty string: an unset shell variable would otherwise mean the current directory. */
export const parseFilePath = (text: string): string => {
  if (text === '') throw new InvalidArgumentError('a file or directory name')
  return text
}

export const parseHttpUrl = (text: string): string => {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new InvalidArgumentError('a URL that begins with http:// or https://')
  if (url.username !== '' || url.password !== '')
    throw new InvalidArgumentError('a URL without a user; use an Authorization header')
  return url.href
}

/** Parses `a:1,b:2`, as upstream's kubelet does. */
export const parseHttpHeaders = (text: string, previous: readonly string[] = []): readonly string[] => {
  const lines = text.split(',')
  if (!lines.every(line => /^ *[\w!#$%&'*+.^`|~-]+ *:[ -~]*$/.test(line)))
    throw new InvalidArgumentError('a list of name:value pairs')
  return [...previous, ...lines]
}

export const parseZones = (text: string): readonly string[] => {
  const names = text.split(',')
  if (!names.every(name => /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/.test(name)))
    throw new InvalidArgumentError('comma-separated names of letters and digits, such as a,b,c')
  return names
}

const tcpPortsMax = 256

export function parseTcpPorts(text: string, previous: readonly number[] = []): readonly number[] {
  const ports = [...new Set([...previous, ...text.split(',').map(token => (/^\d+$/.test(token) ? Number(token) : 0))])]
  if (ports.length > tcpPortsMax || ports.some(port => port < 1 || port > 65_535))
    throw new InvalidArgumentError(`up to ${tcpPortsMax} comma-separated TCP ports from 1 to 65535, such as 5432,8080`)
  return ports
}

export const parseServiceRange = (text: string): string => {
  if (!isServiceRange(text)) throw new InvalidArgumentError(serviceRangeDescription)
  return text
}

export const parseMemberAddress = (name: string): string => toMemberAddress(name)
export const parseMemberAddresses = (text: string): readonly string[] => text.split(',').map(parseMemberAddress)
export const parseNewMembers = (text: string): readonly string[] | number =>
  /^\d+$/.test(text) ? integerParser(0, newMembersMax)(text) : parseMemberAddresses(text)

export const dataDirOption = (): Option =>
  new Option('--data-dir <directory>', 'the cluster’s data directory').argParser(parseFilePath).default(dataDirDefault)
export const durationOption = (flags: string, description: string, defaultMs: number): Option =>
  new Option(flags, description).argParser(durationParser()).default(defaultMs, formatDuration(defaultMs))
export const outputOption = (): Option =>
  new Option('-o, --output <format>', 'output format').choices(['text', 'json']).default('text')

export const proxyModeDescriptions: Readonly<Record<ProxyMode, string>> = {
  userspace: 'round robin; tries the next endpoint if one does not respond',
  iptables: 'a random endpoint; the connection fails if it is down',
  'ipvs-rr': 'round robin; the connection fails if the endpoint is down',
  'ipvs-lc': 'the endpoint with the fewest connections',
  'ipvs-dh': 'always the same endpoint for a destination address',
  'ipvs-sh': 'always the same endpoint for a client'
}

/** Parses feature gates or API versions in kube-apiserver's syntax. */
export const switchesParser =
  (example: string, defaultValue?: 'true') =>
  (text: string): BooleanSettings => {
    try {
      return parseBooleanSettings(text, defaultValue)
    } catch {
      throw new InvalidArgumentError(`comma-separated name=true or name=false pairs, such as ${example}=true`)
    }
  }

export const kubernetesVersionOption = (): Option =>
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

/**
 * Returns whether a subcommand's flags must be defined. That is also the case for `kabuki help sim`, and for
 * completion.
 */
export const isInvoked = (command: string): boolean =>
  process.argv.includes(command) || process.argv[2] === 'completion'

/** Parses an option that can be repeated. */
export const collect = (text: string, previous: readonly string[] = []): string[] => [...previous, text]
