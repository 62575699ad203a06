// manifests: a port that reads a directory of the user's, in which files say what is to run. It reads them as text, and writes nothing.

import type { PortKind } from '../actor/index.js'

export const manifestsPort: PortKind<ManifestsProtocol> = { name: 'manifests' }

export interface ManifestsProtocol {
  /** What its files hold now, without those of directories in it; hidden files are none. A file may stand in its place. Refused with `not found`. */
  read(from: { readonly directory: string }): readonly Manifest[]
}

export interface Manifest {
  readonly file: string
  readonly text: string
  /** Why it cannot be read; its text is empty then. */
  readonly fault?: string
}

export const manifestsMax = 256
export const manifestBytesMax = 1 << 20
