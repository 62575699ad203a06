// The options that link faults share, and the shared code of the faults that affect a fraction of the messages.

import type { FaultBase } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { addLinkConditions } from '../link-fault-effects.js'
import { formatSides, formatUntil } from '../message-formatting.js'
import { type FaultOption, formatPercent } from '../options.js'
import { datagramMisses, datagramWarnings, firstPacketWarnings, linkMisses, nodePortMisses } from './link-misses.js'

export interface OneWayOptions {
  readonly oneWay?: boolean
}

export const oneWay: FaultOption = {
  type: 'flag',
  flag: 'one-way',
  help: 'affect only traffic from the first target to the other'
}

export type ShareOptions = { readonly share: number } & OneWayOptions

/**
 * Builds a catalogue entry, except for its name and summary. `participle` describes what happens to the messages, such
 * as `lost`.
 */
export function probabilisticLinkFault(
  field: 'loss' | 'duplicate' | 'reorder',
  participle: string
): Omit<FaultKind<string, ShareOptions>, 'name' | 'summary'> {
  const describeMessages = (
    { share, oneWay }: FaultBase & ShareOptions,
    [first, other = 'all others']: readonly string[]
  ): string =>
    `${formatPercent(share)} of the messages ${oneWay === true ? `from ${first} to` : `between ${first} and`} ${other}`
  return {
    targetType: 'link',
    options: {
      share: { type: 'share', flag: 'share', help: `the fraction of messages that are ${participle}`, default: 0.1 },
      oneWay
    },
    random: { options: [0.05, 0.2, 0.6].map(share => ({ share })) },
    misses: (resolved, topology) => [
      ...linkMisses(resolved, topology),
      ...(field === 'loss' ? [] : datagramMisses(resolved, topology)),
      ...(field === 'loss' && resolved.fault.share < 1 ? nodePortMisses(resolved, topology) : [])
    ],
    warnings: (resolved, topology) =>
      field === 'loss' ? [] : [...datagramWarnings(resolved, topology), ...firstPacketWarnings(resolved, topology)],
    addConditions: (conditions, { fault, hit }) => addLinkConditions(conditions, hit, { [field]: fault.share }),
    resultMessage: resolved =>
      `${describeMessages(resolved.fault, formatSides(resolved.hit))} are ${participle} ${formatUntil(resolved)}`,
    sentence: fault => `You cause ${describeMessages(fault, fault.targets)} to be ${participle}`
  }
}
