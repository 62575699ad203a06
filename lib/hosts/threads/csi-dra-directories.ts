// Creates the directories that CSI and DRA drivers expect below a kubelet's `--root-dir`, and the one for device
// descriptions.

import { mkdirSync } from 'node:fs'
import * as path from 'node:path'
import type { ClusterTopology } from '../../kubernetes/topology/index.js'

const folders = ['plugins_registry', 'plugins', 'cdi', 'device-plugins']

export function makeDriverFolders({ machines }: ClusterTopology, root: string | undefined): void {
  if (root === undefined) return
  for (const { name, children } of machines)
    if (children.some(({ actor }) => actor === 'kubelet'))
      for (const folder of folders) mkdirSync(path.join(root, name, folder), { recursive: true })
}
