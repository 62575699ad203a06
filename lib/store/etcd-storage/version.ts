// Version: which etcd may be used, and what of it can be relied on.

/** Watches by key ranges with progress on request came with 3.4. */
const oldest = [3, 4, 0] as const

/**
 * Asked for progress, etcd before these told a revision whose events were still on their way (etcd-io/etcd#15220). Upstream
 * does not rely on it either (kubernetes/kubernetes#123192, storage/feature/feature_support_checker.go).
 */
const reliable: Releases = [
  [
    [3, 4, 31],
    [3, 5, 0]
  ],
  [[3, 5, 13], undefined]
]
/** Before these, a watch that began at the revision of a compaction missed a deletion at that revision (etcd-io/etcd#18089). */
const keepingDeletions: Releases = [
  [
    [3, 4, 34],
    [3, 5, 0]
  ],
  [[3, 5, 16], undefined]
]
type Releases = readonly (readonly [from: Triple, below: Triple | undefined])[]
type Triple = readonly [number, number, number]

/** Why that version cannot be used. */
export function misfitOfVersion(version: string): string | undefined {
  const triple = tripleOf(version)
  if (triple === undefined) return `it reports the unrecognized version ${JSON.stringify(version)}`
  return isBelow(triple, oldest) ? `it is version ${version}, and at least ${oldest.join('.')} is needed` : undefined
}

export const progressIsReliable = (version: string): boolean => isAmong(reliable, version)
export const keepsDeletions = (version: string): boolean => isAmong(keepingDeletions, version)

function isAmong(releases: Releases, version: string): boolean {
  const triple = tripleOf(version)
  if (triple === undefined) return false
  return releases.some(([from, below]) => !isBelow(triple, from) && (below === undefined || isBelow(triple, below)))
}

function tripleOf(version: string): Triple | undefined {
  const match = /^v?(\d+)\.(\d+)\.(\d+)/.exec(version)
  return match === null ? undefined : [Number(match[1]), Number(match[2]), Number(match[3])]
}

function isBelow(a: Triple, b: Triple): boolean {
  for (const at of [0, 1, 2] as const) if (a[at] !== b[at]) return a[at] < b[at]
  return false
}
