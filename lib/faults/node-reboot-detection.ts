// Distinguishes a restart of a node from a restart of only its kubelet. The kubelet needs that for the Node's boot ID.

import type { HostAction } from './injector-backend-interface.js'

interface Machine {
  readonly name: string
  readonly children: readonly { readonly address: string; readonly actor: string }[]
}

/** Returns the body of the supervisor's `setBoot` message, if the action takes a whole node down. */
export function bootRequestFor(
  action: HostAction,
  machines: readonly Machine[]
): { address: string; boot: 'restarted' | 'replaced' } | undefined {
  const target = action.act === 'kill' ? action.target : action.act === 'terminate' ? action.machine : undefined
  const kubelet = machines.find(({ name }) => name === target)?.children.find(({ actor }) => actor === 'kubelet')
  return kubelet && { address: kubelet.address, boot: action.act === 'kill' ? 'restarted' : 'replaced' }
}
