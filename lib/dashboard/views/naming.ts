// Formats times and names the same way in all views.

const second = 1_000_000

const clockUs = 600 * second
const dayUs = 86_400 * second

/**
 * Formats a trace time as `4.006 s`, or as `12:34.006` after ten minutes. A shorter `spanUs` gives more decimal places.
 *
 * If `originUs` is set, the result is a time of day such as `14:03:07.250`. `originUs` is the local time at trace time
 * 0, in microseconds since a midnight.
 */
export function momentText(us: number, spanUs = second, originUs?: number): string {
  const digits = spanUs < 20_000 ? 6 : spanUs < 20 * second ? 3 : 1
  return clockText(us, digits, originUs) + (originUs === undefined && us < clockUs ? ' s' : '')
}

/** Formats a trace time without a unit, as `4.006`, as `12:34.006` after ten minutes, or as the time of day. */
export function clockText(us: number, digits: number, originUs?: number): string {
  const seconds = Number(((originUs === undefined ? us : (us + originUs) % dayUs) / second).toFixed(digits))
  if (originUs === undefined && us < clockUs) return seconds.toFixed(digits)
  const minutes = Math.floor(seconds / 60)
  const hours = Math.floor(minutes / 60)
  const rest = (seconds % 60).toFixed(digits).padStart(digits === 0 ? 2 : digits + 3, '0')
  if (originUs !== undefined) return `${twoDigits(hours % 24)}:${twoDigits(minutes % 60)}:${rest}`
  return hours === 0 ? `${minutes}:${rest}` : `${hours}:${twoDigits(minutes % 60)}:${rest}`
}

const twoDigits = (value: number): string => String(value).padStart(2, '0')

/** Formats a duration, such as `6 ms`, `1.2 s` or `450 µs`. */
export function duration(us: number): string {
  if (us < 1000) return `${Math.round(us)} µs`
  if (us < second) return us < 10_000 ? `${short(us / 1000)} ms` : `${Math.round(us / 1000)} ms`
  if (us < 60 * second) return `${short(us / second)} s`
  const seconds = Math.round(us / second)
  return seconds % 60 === 0 ? `${seconds / 60} min` : `${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

const short = (value: number): string => value.toFixed(1).replace('.0', '')

export const machineOf = (address: string): string => address.slice(0, Math.max(0, address.indexOf('/')))

/** The part of an address after the machine, including any port: `apiserver:http`. */
export const actorIn = (address: string): string => address.slice(address.indexOf('/') + 1)

/** Formats an address for use in a sentence, such as "control-2's store". A machine name is returned unchanged. */
export const spoken = (address: string): string => (address.includes('/') ? `${machineOf(address)}'s ${actorIn(address)}` : address)

const wordMax = 60

/** Replaces the middle of each long word with an ellipsis, because names can have up to 253 characters. */
export const brief = (text: string): string =>
  text.length <= wordMax ? text : text.replace(/\S{61,}/g, word => `${word.slice(0, wordMax - 16)}…${word.slice(-12)}`)

const namesMax = 3

/** Formats a list as "a, b and c", or a long one as "a, b and 5 more". */
export function listed(names: readonly string[]): string {
  const isShort = names.length <= namesMax + 1
  const shown = isShort ? names.slice(0, -1) : names.slice(0, namesMax - 1)
  const last = isShort ? (names.at(-1) ?? '') : `${names.length - shown.length} more`
  return shown.length === 0 ? last : `${shown.join(', ')} and ${last}`
}

const numbered = /^(.*?)(\d*)$/

/** Compares numeric suffixes by value, so that `worker-2` sorts before `worker-10`. */
export function byNumber(a: string, b: string): number {
  const [, nameA = '', numberA = ''] = numbered.exec(a) ?? []
  const [, nameB = '', numberB = ''] = numbered.exec(b) ?? []
  if (nameA !== nameB) return nameA < nameB ? -1 : 1
  return Number(numberA) - Number(numberB)
}

/** Whether the machine only observes and drives the cluster, and is not part of it. */
export const isOutside = (machine: string): boolean => /^(root|client(-\d+)?)$/.test(machine)
