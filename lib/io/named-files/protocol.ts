// named-files: a port for files that the user names by options of the command: settings, which are read anew while the program runs, and logs,
// which grow. It touches no other file.

import type { PortKind } from '../../runtime/actor/index.js'

export const namedFilesPort: PortKind<NamedFilesProtocol> = { name: 'named-files' }

export interface NamedFilesProtocol {
  /** The whole of it. Refused `io` or `too large`. */
  read(file: { readonly path: string }): string
  /**
   * Appends whole lines; the file and its directory are made if they are missing. `-` is standard output. A file that would grow beyond its bound is set aside first,
   * its name with the time in it, and the oldest of those are deleted. Refused `io`: then nothing, or a part, was written.
   */
  append(piece: { readonly path: string; readonly text: string; readonly rotation: LogRotation }): void
}

export interface LogRotation {
  readonly bytesMax: number
  /** How many rotated files to keep. 0 means no limit. */
  readonly backupsMax: number
  /** How long to keep rotated files. 0 means forever. */
  readonly ageMsMax: number
  /** Compresses rotated files with gzip shortly after rotation. */
  readonly isCompressed?: boolean
}

export const namedFileBytesMax = 4 << 20
