// Reads from a pod how much CPU time a container may use, and how much it needs.

import { getOwn, parseDuration } from '../../runtime/std/index.js'
import type { Container, Pod } from '../kinds/index.js'
import { callCpuAnnotation, cpuUsageAnnotation } from '../names/index.js'
import { parseQuantity } from '../object/index.js'

export interface CpuSettings {
  readonly requestCores: number
  readonly limitCores: number | undefined
  /** The CPU time of one call. */
  readonly callMs: number
  /** What the container uses besides its calls. */
  readonly steadyCores: number
}

type PodWithSpec = Pick<Pod, 'metadata' | 'spec'>

const callMsDefault = 1
const callMsMax = 60_000
/** The server of the autoscaler's tutorial computes a million square roots for each call. */
const hpaExample = { pattern: /(^|\/)hpa-example([:@]|$)/, callMs: 20 }

export function cpuSettingsOf(pod: PodWithSpec, { name, image = '', resources }: Container): CpuSettings {
  const limitCores = amountOf(resources?.limits?.cpu ?? pod.spec.resources?.limits?.cpu) || undefined
  const callMs = parseCallMs(annotatedValue(pod, callCpuAnnotation, name))
  return {
    requestCores: amountOf(resources?.requests?.cpu) ?? limitCores ?? 0,
    limitCores,
    callMs: callMs ?? (hpaExample.pattern.test(image) ? hpaExample.callMs : callMsDefault),
    steadyCores: Math.max(0, amountOf(annotatedValue(pod, cpuUsageAnnotation, name)) ?? 0)
  }
}

/** Returns what is wrong with the annotation that gives a call its price, if anything is. */
export function findCallCpuMistake(pod: PodWithSpec): string | undefined {
  const text = pod.metadata.annotations?.[callCpuAnnotation]
  if (text === undefined) return undefined
  const names = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].map(({ name }) => name)
  const isValid = (entry: readonly string[]): boolean =>
    parseCallMs(entry.at(-1)) !== undefined && (entry.length === 1 || names.includes(entry.slice(0, -1).join('=')))
  if (entriesOf(text).every(isValid)) return undefined
  return `${callCpuAnnotation} must be a duration of up to 1m, such as 5ms, or one for each container: ${names[0]}=5ms`
}

/** Reads an annotation that has one value for all containers, such as `250m`, or one for each: `app=250m,proxy=10m`. */
export function annotatedValue(pod: Pick<Pod, 'metadata'>, key: string, container: string): string | undefined {
  const text = getOwn(pod.metadata.annotations ?? {}, key)
  if (text === undefined) return undefined
  const entries = entriesOf(text)
  const own = entries.find(([name, value]) => name === container && value !== undefined)
  return (own ?? entries.find(([, value]) => value === undefined))?.at(-1)
}

/** Returns a quantity as a number, or undefined if the text is not one. */
export function amountOf(text: string | undefined): number | undefined {
  const parsed = text ? parseQuantity(text) : undefined
  return parsed?.ok === true ? Number(parsed.quantity.nano) / 1e9 : undefined
}

const entriesOf = (text: string): string[][] => text.split(',').map(entry => entry.split('=').map(part => part.trim()))

function parseCallMs(text: string | undefined): number | undefined {
  const ms = text === undefined ? undefined : parseDuration(text)
  return ms !== undefined && ms <= callMsMax ? ms : undefined
}
