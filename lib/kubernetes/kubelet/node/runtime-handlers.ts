// Determines the runtime handlers of a node, which RuntimeClasses refer to. A handler that is not the name of a runtime
// maps to the node's default runtime.

import type { Flow } from '../../../runtime/actor/index.js'
import { isNotFound, resources } from '../../client/index.js'
import type { Node, NodeStatus } from '../../kinds/index.js'
import type { NodeHost } from '../pod-worker-dependencies.js'

/**
 * A comma-separated list of additional handlers, for example `kubectl annotate nodes --all
 * kabuki.dev/runtime-handlers=runsc,kata`.
 */
export const runtimeHandlersAnnotation = 'kabuki.dev/runtime-handlers'

/** The same handlers as on the nodes of a cluster made by kind (Kubernetes in Docker). */
export const defaultHandlers: readonly string[] = ['runc', 'test-handler']

/**
 * Every node accepts this handler, so that manifests written for a cluster with real containers also work in other
 * clusters.
 */
const standInHandler = 'stand-in'

export const handlersOf = (annotations: Node['metadata']['annotations']): readonly string[] => [
  ...new Set([
    ...defaultHandlers,
    ...(annotations?.[runtimeHandlersAnnotation] ?? '').split(/[\s,]+/).filter(name => name !== '')
  ])
]

/**
 * Returns the node's `status.runtimeHandlers`. The first entry has an empty name and applies to pods without a
 * RuntimeClass. `hasRunc` means that the default runtime is runc, which does not give pods their own user namespace.
 */
export const runtimeHandlerStatuses = (
  annotations: Node['metadata']['annotations'],
  hasRunc: boolean
): NonNullable<NodeStatus['runtimeHandlers']> =>
  [...new Set(['', ...handlersOf(annotations), ...(hasRunc ? [standInHandler] : [])])].map(name => ({
    name,
    features: { recursiveReadOnlyMounts: true, userNamespaces: !hasRunc || name === standInHandler }
  }))

/**
 * Returns the handler of the named RuntimeClass. If this node does not have it, returns containerd's error message with
 * a hint.
 */
export function* findHandler(
  { client, facts }: Pick<NodeHost, 'client' | 'facts'>,
  name = ''
): Flow<string | { readonly error: string }> {
  if (name === '') return ''
  const found = yield* client.get(resources.runtimeClasses, { name })
  if (!found.ok)
    return {
      error: isNotFound(found) ? `runtimeclass.node.k8s.io ${JSON.stringify(name)} not found` : found.error.message
    }
  const { handler } = found.value
  if (defaultHandlers.includes(handler) || handler === standInHandler) return handler
  const node = yield* client.get(resources.nodes, { name: facts.name })
  if (!node.ok) return { error: node.error.message }
  if (handlersOf(node.value.metadata.annotations).includes(handler)) return handler
  const error = `rpc error: code = Unknown desc = failed to get sandbox runtime: no runtime for ${JSON.stringify(handler)} is configured`
  return { error: `${error}; \`kubectl annotate nodes --all ${runtimeHandlersAnnotation}=${handler}\` adds one` }
}
