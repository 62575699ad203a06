// The options that link faults share, and the shared code of the faults that affect a fraction of the messages.

import type { FaultBase } from '../fault.js'
import type { FaultKind } from '../kind.js'
import { type FaultOption, percent } from '../options.js'
import { imposeOnLinks } from '../traffic.js'
import { sidesOf, untilOf } from '../words.js'
import { datagramWarnings, linkWarnings } from './link-warnings.js'

export interface OneWay {
  readonly oneWay?: boolean
}

export const oneWay: FaultOption = { type: 'flag', flag: 'one-way', help: 'affect only traffic from the first target to the other' }

export type ShareOptions = { readonly share: number } & OneWay

/** Builds a catalogue entry, except for its name and summary. `fate` describes what happens to the messages, such as `lost`. */
export function byChance(field: 'loss' | 'duplicate' | 'reorder', fate: string): Omit<FaultKind<string, ShareOptions>, 'name' | 'summary'> {
  const which = ({ share, oneWay }: FaultBase & ShareOptions, [one, other = 'all others']: readonly string[]): string =>
    `${percent(share)} of the messages ${oneWay === true ? `from ${one} to` : `between ${one} and`} ${other}`
  return {
    takes: 'link',
    options: { share: { type: 'share', flag: 'share', help: `the fraction of messages that are ${fate}`, default: 0.1 }, oneWay },
    warnings: (aimed, topology) => [...linkWarnings(aimed, topology), ...(field === 'loss' ? [] : datagramWarnings(aimed, topology))],
    impose: (conditions, { fault, hit }) => imposeOnLinks(conditions, hit, { [field]: fault.share }),
    done: aimed => `${which(aimed.fault, sidesOf(aimed.hit))} are ${fate} ${untilOf(aimed)}`,
    sentence: fault => `You cause ${which(fault, fault.targets)} to be ${fate}`
  }
}
