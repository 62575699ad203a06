// What the three uses of `kabuki chaos run` share.

import * as path from 'node:path'
import { ManifestReader } from '../../../lib/tools/manifests/node/index.js'
import { writeError } from '../../output.js'
import type { CommandOptions } from '../control-client.js'
import type { AcceptFlags } from '../findings.js'

export interface CommonOptions extends CommandOptions, AcceptFlags {
  readonly seed?: number
  readonly out?: string
  readonly keep?: boolean
  readonly containerOutput?: boolean
}

export const outFolderOf = ({ out, dataDir }: CommonOptions): string => out ?? path.join(dataDir, 'chaos')

export const createReader = ({
  values,
  namespace
}: {
  readonly values?: readonly string[]
  readonly namespace?: string
}): ManifestReader =>
  new ManifestReader({ values, namespace, onCommand: command => writeError(`running ${command}\n`) })
