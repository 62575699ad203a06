// Tells a node's restart from its kubelet's. Simulated containers live in their kubelet, so they survive the second but not the first.

import type { Act } from './host.js'

interface Machine {
  readonly name: string
  readonly children: readonly { readonly address: string; readonly actor: string }[]
}

/** The body of the supervisor's `setBoot`, if the act takes a whole node down. */
export function bootAfter(act: Act, machines: readonly Machine[]): { address: string; boot: 'restarted' | 'replaced' } | undefined {
  const target = act.act === 'kill' ? act.target : act.act === 'terminate' ? act.machine : undefined
  const kubelet = machines.find(({ name }) => name === target)?.children.find(({ actor }) => actor === 'kubelet')
  return kubelet && { address: kubelet.address, boot: act.act === 'kill' ? 'restarted' : 'replaced' }
}
