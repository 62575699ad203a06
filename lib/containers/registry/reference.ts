// Parses image names according to Docker's reference grammar (github.com/distribution/reference).
//
// For example, `nginx` expands to `docker.io/library/nginx:latest`, and `ghcr.io/a/b:1@sha256:…` specifies every part.

export interface ImageReference {
  readonly repository: string // For example, `docker.io/library/nginx`.
  readonly tag: string // This is '' if the reference has only a digest.
  readonly digest: string // A digest such as `sha256:…`, or '' if there is none.
}

const domainPart = /^(?:[a-zA-Z0-9]|[a-zA-Z0-9][a-zA-Z0-9-]*[a-zA-Z0-9])$/
const pathPart = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/
const tagPattern = /^\w[\w.-]{0,127}$/
const digestPattern = /^[a-zA-Z][a-zA-Z0-9]*(?:[-_+.][a-zA-Z][a-zA-Z0-9]*)*:[0-9a-fA-F]{32,}$/
const nameCharsMax = 255

/** Returns undefined if the text is not a valid reference. */
export function parseImage(text: string): ImageReference | undefined {
  const at = text.indexOf('@')
  const digest = at < 0 ? '' : text.slice(at + 1)
  if (at >= 0 && !digestPattern.test(digest)) return undefined
  const named = at < 0 ? text : text.slice(0, at)
  const colon = named.lastIndexOf(':')
  const hasTag = colon > named.lastIndexOf('/')
  const name = hasTag ? named.slice(0, colon) : named
  const tag = hasTag ? named.slice(colon + 1) : digest === '' ? 'latest' : ''
  if ((hasTag && !tagPattern.test(tag)) || name === '' || name.length > nameCharsMax) return undefined
  const repository = repositoryOf(name)
  return repository === undefined ? undefined : { repository, tag, digest }
}

/** Returns the upstream kubelet's error message for an invalid image name. */
export const invalidImageNameMessage = (text: string): string =>
  `Failed to apply default image tag ${JSON.stringify(text)}: couldn't parse image name ${JSON.stringify(text)}: invalid reference format`

function repositoryOf(name: string): string | undefined {
  const slash = name.indexOf('/')
  const head = slash < 0 ? '' : name.slice(0, slash)
  // As in Docker, the first segment is a registry only if it looks like a host name.
  const hasRegistry = head !== '' && (/[.:]/.test(head) || head === 'localhost' || head !== head.toLowerCase())
  const domain = hasRegistry ? head : 'docker.io'
  const path = hasRegistry ? name.slice(slash + 1) : slash < 0 ? `library/${name}` : name
  if (!path.split('/').every(part => pathPart.test(part))) return undefined
  const host = domain.replace(/:\d+$/, '')
  if (!/^\[[0-9a-fA-F:]+\]$/.test(host) && !host.split('.').every(part => domainPart.test(part))) return undefined
  const official = (domain === 'docker.io' || domain === 'index.docker.io') && !path.includes('/')
  return `${domain === 'index.docker.io' ? 'docker.io' : domain}/${official ? 'library/' : ''}${path}`
}

export const formatImage = ({ repository, tag, digest }: ImageReference): string =>
  `${repository}${tag === '' ? '' : `:${tag}`}${digest === '' ? '' : `@${digest}`}`

/** Splits a repository into its registry and path, such as `docker.io` and `library/nginx`. */
export function splitRepository(repository: string): readonly [registry: string, path: string] {
  const slash = repository.indexOf('/')
  return [repository.slice(0, slash), repository.slice(slash + 1)]
}

/**
 * Returns a fake digest for a stand-in image, which has no content. It is stable for one reference and differs between
 * references. It uses eight rounds of FNV-1a instead of SHA-256.
 */
export function standInDigest(text: string): string {
  let digest = ''
  for (let round = 0; round < 8; round++) {
    let hash = 0x811c9dc5 ^ round
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
    digest += ((hash ^ (hash >>> 13)) >>> 0).toString(16).padStart(8, '0')
  }
  return `sha256:${digest}`
}
