// Selects the controllers to run, with the syntax of kube-controller-manager's `--controllers` flag. `*` enables all
// controllers, `name` enables one, and `-name` disables one. An explicit entry overrides `*` regardless of their order.

import type { ControllerDefinition } from './controller-framework.js'

export type ControllerSelection =
  | { readonly ok: true; readonly selected: readonly ControllerDefinition[] }
  | { readonly ok: false; readonly problem: string }

export function select(
  definitions: readonly ControllerDefinition[],
  requested: readonly string[]
): ControllerSelection {
  const knownNames = new Set(definitions.map(({ name }) => normalizeName(name)))
  const unknown = requested.find(entry => entry !== '*' && !knownNames.has(normalizeName(entry.replace(/^-/, ''))))
  if (unknown !== undefined) {
    const names = definitions.map(({ name }) => name).sort()
    return { ok: false, problem: `no controller is called ${unknown}; there are ${names.join(', ')}` }
  }
  const isEnabled = ({ name, isDisabledByDefault }: ControllerDefinition): boolean => {
    const explicit = requested.find(
      entry => entry !== '*' && normalizeName(entry.replace(/^-/, '')) === normalizeName(name)
    )
    return explicit === undefined ? requested.includes('*') && isDisabledByDefault !== true : !explicit.startsWith('-')
  }
  return { ok: true, selected: definitions.filter(isEnabled) }
}

/**
 * Ignores dashes and the word "controller", because some upstream names differ slightly from ours, such as
 * `garbage-collector-controller` and `endpointslice-mirroring-controller`.
 */
const normalizeName = (name: string): string => name.replaceAll(/-|controller/g, '')
