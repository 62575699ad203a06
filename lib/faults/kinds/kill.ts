// kill: a part dies at once. What is killed comes back by its supervisor, unless it is to stay down.

import type { FaultKind } from '../kind.js'

export const kill: FaultKind<'kill', { readonly stayDown?: boolean; readonly power?: boolean }> = {
  name: 'kill',
  summary: 'end it at once; its supervisor brings it back',
  takes: 'part',
  options: {
    stayDown: { type: 'flag', flag: 'stay-down', help: 'bring it back only on `chaos resume`' },
    power: { type: 'flag', flag: 'power', help: 'cut its power: nobody is told, and what its disk had not synced is lost' }
  },
  endsAfterMs: ({ stayDown, forMs }) => (stayDown === true ? undefined : forMs),
  acts: ({ fault: { power = false, stayDown = false, forMs }, hit }) =>
    hit.parts.map(({ name }) => ({ act: 'kill', target: name, power, stayDown, forMs })),
  sentence: ({ targets: [target], power }) => (power === true ? `You cut the power of ${target}` : `You kill ${target}`)
}
