// RuntimeHandlers: which runtimes a node has, for RuntimeClasses to name. A handler that is not the name of a runtime stands for the node's usual one.

import type { Flow } from '../../../runtime/actor/index.js'
import { isNotFound, resources } from '../../client/index.js'
import type { Node, NodeStatus } from '../../kinds/index.js'
import type { NodeHost } from '../pod-host.js'

/** More of them, with commas between: `kubectl annotate nodes --all kabuki.dev/runtime-handlers=runsc,kata`. */
export const runtimeHandlersAnnotation = 'kabuki.dev/runtime-handlers'

/** Those that nodes of kind have. */
export const usualHandlers: readonly string[] = ['runc', 'test-handler']

/** Every node takes it, so that manifests for a cluster with real containers work in any other. */
const standIn = 'stand-in'

export const handlersOf = (annotations: Node['metadata']['annotations']): readonly string[] => [
  ...new Set([...usualHandlers, ...(annotations?.[runtimeHandlersAnnotation] ?? '').split(/[\s,]+/).filter(name => name !== '')])
]

/** The first has no name: it is whose pods name none. `hasRunc`: the usual runtime is runc, which gives no pod users of its own. */
export const shownHandlers = (annotations: Node['metadata']['annotations'], hasRunc: boolean): NonNullable<NodeStatus['runtimeHandlers']> =>
  [...new Set(['', ...handlersOf(annotations), ...(hasRunc ? [standIn] : [])])].map(name => ({
    name,
    features: { recursiveReadOnlyMounts: true, userNamespaces: !hasRunc || name === standIn }
  }))

/** The handler of that RuntimeClass; or why no sandbox of it can be made here, as containerd says it, and what helps. */
export function* findHandler({ client, facts }: Pick<NodeHost, 'client' | 'facts'>, name = ''): Flow<string | { readonly fault: string }> {
  if (name === '') return ''
  const found = yield* client.get(resources.runtimeClasses, { name })
  if (!found.ok) return { fault: isNotFound(found) ? `runtimeclass.node.k8s.io ${JSON.stringify(name)} not found` : found.error.message }
  const { handler } = found.value
  if (usualHandlers.includes(handler) || handler === standIn) return handler
  const node = yield* client.get(resources.nodes, { name: facts.name })
  if (!node.ok) return { fault: node.error.message }
  if (handlersOf(node.value.metadata.annotations).includes(handler)) return handler
  const fault = `rpc error: code = Unknown desc = failed to get sandbox runtime: no runtime for ${JSON.stringify(handler)} is configured`
  return { fault: `${fault}; \`kubectl annotate nodes --all ${runtimeHandlersAnnotation}=${handler}\` adds one` }
}
