// Lists the routes of an Ingress, each with a request that matches it.

import type { Ingress } from '../../../../kubernetes/kinds/index.js'

export interface IngressRoute {
  readonly ingress: Ingress
  /** Such as `shop.example/cart`. */
  readonly name: string
  readonly host: string
  /** This is undefined if no path was found that matches a regular expression. */
  readonly path: string | undefined
  /** Only one of the routes with the same key gets requests. */
  readonly key: string
  readonly backend: NonNullable<Ingress['spec']['defaultBackend']>
}

const unknownHost = 'kabuki.invalid'

export const nginxAnnotation = ({ metadata }: Ingress, name: string): string | undefined =>
  metadata.annotations?.[`nginx.ingress.kubernetes.io/${name}`]

export function routesOf(ingress: Ingress): IngressRoute[] {
  const { rules = [], defaultBackend } = ingress.spec
  const hasPatterns =
    nginxAnnotation(ingress, 'use-regex') === 'true' ||
    nginxAnnotation(ingress, 'rewrite-target')?.includes('$') === true
  const routes = rules.flatMap(({ host = '', http }) =>
    (http?.paths ?? []).map(({ path: written, pathType, backend = {} }) => {
      const path = written || '/'
      return {
        ingress,
        name: host + path,
        host: host.replace('*', 'any') || unknownHost,
        path: hasPatterns && pathType !== 'Exact' ? pathMatching(path) : path,
        key: `${host}${path} ${pathType === 'Exact'}`,
        backend
      }
    })
  )
  if (defaultBackend === undefined) return routes
  return [
    ...routes,
    { ingress, name: 'defaultBackend', host: unknownHost, path: '/', key: '/ false', backend: defaultBackend }
  ]
}

/** Tries the pattern's literal start, with the first choice of each group and with a few endings. */
function pathMatching(pattern: string): string | undefined {
  const [start = ''] = /^[\w/~-]*/.exec(pattern) ?? []
  const firstChoices = pattern.replace(/\((?:\?:)?([\w/.~-]*)(?:\|[^()]*)?\)/g, '$1')
  const [chosen = ''] = /^[\w/~-]*/.exec(firstChoices) ?? []
  const candidates = [start, chosen].flatMap(prefix => ['', 'x', '1', '/', '/x'].map(ending => prefix + ending))
  try {
    const expression = RegExp(`^${pattern}`, 'i')
    return candidates.find(path => path.startsWith('/') && expression.test(path))
  } catch {
    return undefined
  }
}
