// Defines the read-only port that reads all files in a user's directory as text.

import type { PortKind } from '../../runtime/actor/index.js'

/** Traces and actor catalogs refer to the port as "manifests". */
export const textFilesPort: PortKind<TextFilesProtocol> = { name: 'manifests' }

export interface TextFilesProtocol {
  /**
   * Returns the current content of the directory's files, without subdirectories and hidden files. The path may also be
   * a single file. Rejects with `not found` if it cannot be read.
   */
  read(from: { readonly directory: string }): readonly TextFile[]
}

export interface TextFile {
  readonly file: string
  readonly text: string
  /** The reason why the file cannot be read, in which case `text` is empty. */
  readonly fault?: string
}

export const textFilesMax = 256
export const textFileBytesMax = 1 << 20
