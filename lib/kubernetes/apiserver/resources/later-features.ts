// LaterFeatures: the features and kinds that clients have used, and that only a later version of Kubernetes has.
//
// The API responds to them as upstream does, which often means that it drops a field without a word. So `kabuki up` and `kabuki status` say it.

import { type Feature, type Gates, gatesOf, type KubernetesVersion, kubernetesVersions, versionOf } from '../../gates/index.js'
import { type Kind, kindsWith } from '../../kinds/index.js'

interface Release {
  readonly version: KubernetesVersion
  readonly gates: Gates
  readonly kinds: readonly Kind[]
}

export class LaterFeatures {
  /** Is called with the first version that has all that was used, and their names. */
  onChange: ((version: KubernetesVersion, names: readonly string[]) => void) | undefined
  readonly #version: KubernetesVersion
  readonly #used = new Map<string, KubernetesVersion>()
  #releases: readonly Release[] | undefined

  constructor(gates: Gates) {
    this.#version = versionOf(gates)
  }

  /** A field of this gate was dropped, or is unknown. */
  readonly noteGate = (gate: string): void => this.#note(({ gates }) => (gates.has(gate as Feature) ? gate : undefined))

  /** This resource is not served. */
  noteResource(group: string, version: string, plural: string): void {
    this.#note(({ kinds }) => kinds.find(kind => kind.group === group && kind.version === version && kind.plural === plural)?.kind)
  }

  #note(nameIn: (release: Release) => string | undefined): void {
    this.#releases ??= kubernetesVersions.slice(kubernetesVersions.indexOf(this.#version)).map(version => {
      const gates = gatesOf({ kubernetesVersion: version })
      return { version, gates, kinds: kindsWith(gates) }
    })
    const first = this.#releases.find(nameIn)
    const name = first && nameIn(first)
    // If this version has it by default, the user has turned it off.
    if (first === undefined || name === undefined || first.version === this.#version || this.#used.has(name)) return
    this.#used.set(name, first.version)
    this.onChange?.([...this.#used.values()].sort().at(-1) ?? first.version, [...this.#used.keys()])
  }
}
