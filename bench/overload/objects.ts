// The objects that the prices are measured with, and that the mixed loads read and write.

export interface Shape {
  readonly resource: 'pods' | 'configmaps'
  /** The number of a pod's environment variables, or the kB of a ConfigMap's data. */
  readonly size: number
}

/** One object in this many has the label `shard=0`. */
export const shardCount = 10

/** No scheduler has the pods' `schedulerName`, so they stay as they are. */
export function objectOf({ resource, size }: Shape, name: string, index = 0): Record<string, unknown> {
  const metadata = { name, labels: { shard: String(index % shardCount) }, annotations: { version: 'version-00000000' } }
  if (resource === 'configmaps')
    return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { text: 'x'.repeat(size * 1000) } }
  const env = Array.from({ length: size }, (_, n) => ({ name: `SETTING_${n}`, value: `value-${n}` }))
  const containers = [{ name: 'main', image: 'nginx', ...(size > 0 && { env }) }]
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { schedulerName: 'none', containers } }
}

export const nameOf = (index: number): string => `object-${index}`
