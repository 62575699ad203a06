// Selects the controllers to run, with the syntax of kube-controller-manager's `--controllers` flag. `*` enables all
// controllers, `name` enables one, and `-name` disables one. An explicit entry overrides `*` regardless of their order.

import type { ControllerDefinition } from './controller.js'

export type Selection =
  | { readonly ok: true; readonly selected: readonly ControllerDefinition[] }
  | { readonly ok: false; readonly problem: string }

export function select(all: readonly ControllerDefinition[], wanted: readonly string[]): Selection {
  const known = new Set(all.map(({ name }) => plain(name)))
  const unknown = wanted.find(one => one !== '*' && !known.has(plain(one.replace(/^-/, ''))))
  if (unknown !== undefined) {
    const names = all.map(({ name }) => name).sort()
    return { ok: false, problem: `no controller is called ${unknown}; there are ${names.join(', ')}` }
  }
  const runs = ({ name }: ControllerDefinition): boolean => {
    const said = wanted.find(one => one !== '*' && plain(one.replace(/^-/, '')) === plain(name))
    return said === undefined ? wanted.includes('*') : !said.startsWith('-')
  }
  return { ok: true, selected: all.filter(runs) }
}

/**
 * Ignores dashes and the word "controller", because some upstream names differ slightly from ours, such as
 * `garbage-collector-controller` and `endpointslice-mirroring-controller`.
 */
const plain = (name: string): string => name.replaceAll(/-|controller/g, '')
