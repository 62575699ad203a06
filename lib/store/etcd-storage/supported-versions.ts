// Decides which etcd versions are supported, and which of them have known watch bugs.

/** etcd 3.4 added progress requests for watches. */
const oldestSupported = [3, 4, 0] as const

/**
 * Earlier releases could respond to a progress request with a revision whose events had not been sent yet
 * (etcd-io/etcd#15220). Upstream does not rely on those releases either (kubernetes/kubernetes#123192,
 * storage/feature/feature_support_checker.go).
 */
const reliableProgressReleases: ReleaseRanges = [
  [
    [3, 4, 31],
    [3, 5, 0]
  ],
  [[3, 5, 13], undefined]
]
/**
 * In earlier releases, a watch that started at the compaction revision missed a deletion at that revision
 * (etcd-io/etcd#18089).
 */
const deletionFixReleases: ReleaseRanges = [
  [
    [3, 4, 34],
    [3, 5, 0]
  ],
  [[3, 5, 16], undefined]
]
type ReleaseRanges = readonly (readonly [from: Version, below: Version | undefined])[]
type Version = readonly [number, number, number]

/** Returns the reason why the version is unsupported, or undefined if it is supported. */
export function checkEtcdVersion(version: string): string | undefined {
  const parsed = parseVersion(version)
  if (parsed === undefined) return `it reports the unrecognized version ${JSON.stringify(version)}`
  return isBelow(parsed, oldestSupported)
    ? `it is version ${version}, and at least ${oldestSupported.join('.')} is needed`
    : undefined
}

export const hasReliableProgress = (version: string): boolean => isInRanges(reliableProgressReleases, version)
export const keepsDeletionsAtCompaction = (version: string): boolean => isInRanges(deletionFixReleases, version)

function isInRanges(releases: ReleaseRanges, version: string): boolean {
  const parsed = parseVersion(version)
  if (parsed === undefined) return false
  return releases.some(([from, below]) => !isBelow(parsed, from) && (below === undefined || isBelow(parsed, below)))
}

function parseVersion(version: string): Version | undefined {
  const match = /^v?(\d+)\.(\d+)\.(\d+)/.exec(version)
  return match === null ? undefined : [Number(match[1]), Number(match[2]), Number(match[3])]
}

function isBelow(a: Version, b: Version): boolean {
  for (const at of [0, 1, 2] as const) if (a[at] !== b[at]) return a[at] < b[at]
  return false
}
