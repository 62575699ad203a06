// Defines where a node stores the logs and emptyDir volumes of its pods (docs/reference/volumes.md).

import * as path from 'node:path'

export const podsFolderOf = (dataDir: string, machine: string): string => path.join(dataDir, 'disks', machine, 'pods')

/** Whatever the UID contains, the result is a direct child of `pods`. */
export const podFolderOf = (pods: string, uid: string): string => path.join(pods, uid.replace(/[^\w-]/g, '_') || '_')
