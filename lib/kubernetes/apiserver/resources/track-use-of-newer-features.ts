// Tracks the features and kinds that clients have used but that exist only in a newer Kubernetes version.
//
// The API responds to them as upstream does, which often means silently dropping a field. `kabuki up` and
// `kabuki status` therefore report them.

import {
  type Feature,
  type Gates,
  gatesOf,
  type KubernetesVersion,
  kubernetesVersions,
  versionOf
} from '../../feature-gates/index.js'
import { type Kind, kindsForGates } from '../../kinds/index.js'

interface Release {
  readonly version: KubernetesVersion
  readonly gates: Gates
  readonly kinds: readonly Kind[]
}

export class NewerFeatureTracker {
  /** Called with the oldest version that supports all the features used so far, and with their names. */
  onChange: ((version: KubernetesVersion, names: readonly string[]) => void) | undefined
  readonly #version: KubernetesVersion
  readonly #used = new Map<string, KubernetesVersion>()
  #releases: readonly Release[] | undefined

  constructor(gates: Gates) {
    this.#version = versionOf(gates)
  }

  /** Records that a field behind this feature gate was dropped or reported as unknown. */
  readonly noteGate = (gate: string): void => this.#note(({ gates }) => (gates.has(gate as Feature) ? gate : undefined))

  /** Records a request for a resource that is not served. */
  noteResource(group: string, version: string, plural: string): void {
    this.#note(
      ({ kinds }) =>
        kinds.find(kind => kind.group === group && kind.version === version && kind.plural === plural)?.kind
    )
  }

  #note(nameIn: (release: Release) => string | undefined): void {
    this.#releases ??= kubernetesVersions.slice(kubernetesVersions.indexOf(this.#version)).map(version => {
      const gates = gatesOf({ kubernetesVersion: version })
      return { version, gates, kinds: kindsForGates(gates) }
    })
    const first = this.#releases.find(nameIn)
    const name = first && nameIn(first)
    // If the current version enables the feature by default, the user must have disabled it, so it is not reported.
    if (first === undefined || name === undefined || first.version === this.#version || this.#used.has(name)) return
    this.#used.set(name, first.version)
    this.onChange?.([...this.#used.values()].sort().at(-1) ?? first.version, [...this.#used.keys()])
  }
}
