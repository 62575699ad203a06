// Link options: what all faults of links take.

import type { FaultOption } from '../options.js'

export const oneWay: FaultOption = { type: 'flag', flag: 'one-way', help: 'only what the first sends; the way back stays whole' }
