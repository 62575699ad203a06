// Translates paths in a volume to the paths that a pod's containers see.

import type { VolumeMountPath } from './protocol.js'

export const segmentsOf = (path: string): string[] => path.split('/').filter(name => name !== '' && name !== '.')

/** Returns one path for each mount that contains the file. */
export function podPathsOf(volumePath: string, mounts: readonly VolumeMountPath[]): string[] {
  const names = segmentsOf(volumePath)
  return mounts.flatMap(({ path, subPath }) => {
    const prefix = segmentsOf(subPath)
    return prefix.every((name, at) => names[at] === name)
      ? [`/${[...segmentsOf(path), ...names.slice(prefix.length)].join('/')}`]
      : []
  })
}
