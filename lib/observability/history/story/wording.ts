// Formats durations and names the same way in all sentences and views.

import { dnsActor } from '../../../kubernetes/names/index.js'

const secondUs = 1_000_000

/** Formats a duration, such as `6 ms`, `1.2 s` or `450 µs`. */
export function formatDurationUs(us: number): string {
  if (us < 1000) return `${Math.round(us)} µs`
  if (us < secondUs) return us < 10_000 ? `${formatOneDecimal(us / 1000)} ms` : `${Math.round(us / 1000)} ms`
  if (us < 60 * secondUs) return `${formatOneDecimal(us / secondUs)} s`
  const seconds = Math.round(us / secondUs)
  if (seconds >= 3600) return formatHours(Math.round(seconds / 60))
  return seconds % 60 === 0 ? `${seconds / 60} min` : `${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

const formatHours = (minutes: number): string =>
  minutes % 60 === 0 ? `${minutes / 60} h` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`

const formatOneDecimal = (value: number): string => value.toFixed(1).replace('.0', '')

export const machineOf = (address: string): string => address.slice(0, Math.max(0, address.indexOf('/')))

/** The part of an address after the machine, including any port: `apiserver:http`. */
export const actorNameOf = (address: string): string => address.slice(address.indexOf('/') + 1)

/** Formats an address for use in a sentence, such as "control-2's store". A machine name is returned unchanged. */
export function describeActor(address: string): string {
  if (address === dnsActor) return 'DNS'
  return address.includes('/') ? `${machineOf(address)}'s ${actorNameOf(address)}` : address
}

const wordLengthMax = 60

/** Replaces the middle of each long word with an ellipsis, because names can have up to 253 characters. */
export const abbreviateLongWords = (text: string): string =>
  text.length <= wordLengthMax
    ? text
    : text.replace(/\S{61,}/g, word => `${word.slice(0, wordLengthMax - 16)}…${word.slice(-12)}`)

const namesMax = 3

/** Formats a list as "a, b and c", or a long one as "a, b and 5 more". */
export function formatNameList(names: readonly string[]): string {
  const isShort = names.length <= namesMax + 1
  const leadingNames = isShort ? names.slice(0, -1) : names.slice(0, namesMax - 1)
  const last = isShort ? (names.at(-1) ?? '') : `${names.length - leadingNames.length} more`
  return leadingNames.length === 0 ? last : `${leadingNames.join(', ')} and ${last}`
}

/** Whether the machine only observes and drives the cluster, and is not part of it. */
export const isOutsideCluster = (machine: string): boolean => /^(root|client(-\d+)?)$/.test(machine)
