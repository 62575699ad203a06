// Selects the controllers to run, with the syntax of kube-controller-manager's `--controllers` flag. `*` enables all
// controllers, `name` enables one, and `-name` disables one. An explicit entry overrides `*` regardless of their order.

import { normalizeControllerName } from '../names/index.js'
import type { ControllerDefinition } from './controller-framework.js'

export type ControllerSelection =
  | { readonly ok: true; readonly selected: readonly ControllerDefinition[] }
  | { readonly ok: false; readonly problem: string }

export function select(
  definitions: readonly ControllerDefinition[],
  requested: readonly string[]
): ControllerSelection {
  const knownNames = new Set(definitions.map(({ name }) => normalizeControllerName(name)))
  const unknown = requested.find(
    entry => entry !== '*' && !knownNames.has(normalizeControllerName(entry.replace(/^-/, '')))
  )
  if (unknown !== undefined) {
    const names = definitions.map(({ name }) => name).sort()
    return { ok: false, problem: `no controller is called ${unknown}; there are ${names.join(', ')}` }
  }
  const isEnabled = ({ name, isDisabledByDefault }: ControllerDefinition): boolean => {
    const explicit = requested.find(
      entry => entry !== '*' && normalizeControllerName(entry.replace(/^-/, '')) === normalizeControllerName(name)
    )
    return explicit === undefined ? requested.includes('*') && isDisabledByDefault !== true : !explicit.startsWith('-')
  }
  return { ok: true, selected: definitions.filter(isEnabled) }
}
