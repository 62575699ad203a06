// Formats a fault as a command line or as a sentence.

import { quote } from 'shlex'
import { type Fault, faultKindOf } from './catalogue.js'
import { faultOptionsOf } from './fault-parameters.js'
import { formatOption } from './options.js'

/** Formats a fault as the arguments of `kabuki chaos`, such as `cut worker-1 --one-way --for 10s`. */
export function formatFault(fault: Fault): string {
  const flags = Object.entries(faultOptionsOf(faultKindOf(fault))).flatMap(([field, option]) => {
    const value = (fault as Readonly<Record<string, unknown>>)[field]
    if (value === undefined || value === false) return []
    return option.type === 'flag' ? [`--${option.flag}`] : [`--${option.flag}`, formatOption(option, value)]
  })
  return [fault.action, ...fault.targets, ...flags].map(quote).join(' ')
}

/** Describes the fault to the user who injected it: `You kill worker-1`. */
export const describeFault = (fault: Fault): string => faultKindOf(fault).sentence(fault)
