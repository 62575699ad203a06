// text-files: a port that reads all files of a directory of the user's as text. It writes nothing.

import type { PortKind } from '../../runtime/actor/index.js'

export const textFilesPort: PortKind<TextFilesProtocol> = { name: 'manifests' } // Traces and rosters know it by this name.

export interface TextFilesProtocol {
  /** What its files hold now, without those of directories in it; hidden files are none. A file may stand in its place. Refused with `not found`. */
  read(from: { readonly directory: string }): readonly TextFile[]
}

export interface TextFile {
  readonly file: string
  readonly text: string
  /** Why it cannot be read; its text is empty then. */
  readonly fault?: string
}

export const textFilesMax = 256
export const textFileBytesMax = 1 << 20
