// Decides which etcd versions are supported, and which of them have known watch bugs.

/** etcd 3.4 added progress requests for watches. */
const oldest = [3, 4, 0] as const

/**
 * Earlier releases could respond to a progress request with a revision whose events had not been sent yet
 * (etcd-io/etcd#15220). Upstream does not rely on those releases either (kubernetes/kubernetes#123192,
 * storage/feature/feature_support_checker.go).
 */
const reliable: Releases = [
  [
    [3, 4, 31],
    [3, 5, 0]
  ],
  [[3, 5, 13], undefined]
]
/** In earlier releases, a watch that started at the compaction revision missed a deletion at that revision (etcd-io/etcd#18089). */
const keepingDeletions: Releases = [
  [
    [3, 4, 34],
    [3, 5, 0]
  ],
  [[3, 5, 16], undefined]
]
type Releases = readonly (readonly [from: Triple, below: Triple | undefined])[]
type Triple = readonly [number, number, number]

/** Returns the reason why the version is unsupported, or undefined if it is supported. */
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
