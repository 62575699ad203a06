// Converts an aggregated server's APIResourceList to the format of aggregated discovery (apiserver,
// pkg/endpoints/installer.go, ConvertGroupVersionIntoToDiscovery).

interface ListedResource {
  readonly name?: string
  readonly singularName?: string
  readonly namespaced?: boolean
  readonly group?: string
  readonly version?: string
  readonly kind?: string
  readonly verbs?: readonly string[]
  readonly shortNames?: readonly string[]
  readonly categories?: readonly string[]
}

export interface DiscoveredResource {
  readonly resource: string
  readonly responseKind: ResponseKind
  readonly scope: 'Namespaced' | 'Cluster'
  readonly singularResource: string
  readonly verbs: readonly string[]
  readonly shortNames?: readonly string[]
  readonly categories?: readonly string[]
  readonly subresources?: readonly {
    readonly subresource: string
    readonly responseKind: ResponseKind
    readonly verbs: readonly string[]
  }[]
}

interface ResponseKind {
  readonly group: string
  readonly version: string
  readonly kind: string
}

const decoder = new TextDecoder()

/** Parses an APIResourceList. Returns undefined for any other body. */
export function parseResourceList(body: Uint8Array): readonly DiscoveredResource[] | undefined {
  try {
    const { kind, resources = [] } = JSON.parse(decoder.decode(body)) as {
      kind?: unknown
      resources?: readonly ListedResource[]
    }
    return kind === 'APIResourceList'
      ? resources
          .filter(({ name = '' }) => !name.includes('/'))
          .map(resource => toDiscoveredResource(resource, resources))
      : undefined
  } catch {
    return undefined
  }
}

/** Returns the URL that an OpenAPI v3 index lists for the path. */
export function findOpenApiUrl(index: Uint8Array, path: string): string | undefined {
  try {
    const { paths = {} } = JSON.parse(decoder.decode(index)) as {
      paths?: Record<string, { serverRelativeURL?: unknown } | undefined>
    }
    const url = paths[path.slice(1)]?.serverRelativeURL
    return typeof url === 'string' && url.startsWith(`/openapi/v3${path}`) ? url : undefined
  } catch {
    return undefined
  }
}

function toDiscoveredResource(resource: ListedResource, all: readonly ListedResource[]): DiscoveredResource {
  const { name = '', namespaced, singularName = '', verbs = [], shortNames = [], categories = [] } = resource
  const children = all.filter(child => child.name?.startsWith(`${name}/`))
  return {
    resource: name,
    responseKind: kindOf(resource),
    scope: namespaced === true ? 'Namespaced' : 'Cluster',
    singularResource: singularName,
    verbs,
    ...(shortNames.length > 0 && { shortNames }),
    ...(categories.length > 0 && { categories }),
    ...(children.length > 0 && {
      subresources: children.map(child => ({
        subresource: (child.name as string).slice(name.length + 1),
        responseKind: kindOf(child),
        verbs: child.verbs ?? []
      }))
    })
  }
}

const kindOf = ({ group = '', version = '', kind = '' }: ListedResource): ResponseKind => ({ group, version, kind })
