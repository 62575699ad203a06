// RuntimeHandlers: which runtimes a node has, for RuntimeClasses to name. All of them run the same stand-ins.

import type { Flow } from '../../../runtime/actor/index.js'
import { isNotFound, resources } from '../../client/index.js'
import type { Node, NodeStatus } from '../../kinds/index.js'
import type { PodHost } from '../pod-host.js'

/** More of them, with commas between: `kubectl annotate nodes --all kabuki.dev/runtime-handlers=runsc,kata`. */
export const runtimeHandlersAnnotation = 'kabuki.dev/runtime-handlers'

/** Those that nodes of kind have. */
export const usualHandlers: readonly string[] = ['runc', 'test-handler']

export const handlersOf = (annotations: Node['metadata']['annotations']): readonly string[] => [
  ...new Set([...usualHandlers, ...(annotations?.[runtimeHandlersAnnotation] ?? '').split(/[\s,]+/).filter(name => name !== '')])
]

const features = { recursiveReadOnlyMounts: true, userNamespaces: true }

/** The first has no name: it is whose pods name none. */
export const shownHandlers = (annotations: Node['metadata']['annotations']): NonNullable<NodeStatus['runtimeHandlers']> =>
  ['', ...handlersOf(annotations)].map(name => ({ name, features }))

/** Why no sandbox of that RuntimeClass can be made here, as containerd says it, and what helps; undefined: it can. */
export function* handlerFault({ client, facts }: Pick<PodHost, 'client' | 'facts'>, name = ''): Flow<string | undefined> {
  if (name === '') return undefined
  const found = yield* client.get(resources.runtimeClasses, { name })
  if (!found.ok) return isNotFound(found) ? `runtimeclass.node.k8s.io ${JSON.stringify(name)} not found` : found.error.message
  const { handler } = found.value
  if (usualHandlers.includes(handler)) return undefined
  const node = yield* client.get(resources.nodes, { name: facts.name })
  if (!node.ok) return node.error.message
  if (handlersOf(node.value.metadata.annotations).includes(handler)) return undefined
  const fault = `rpc error: code = Unknown desc = failed to get sandbox runtime: no runtime for ${JSON.stringify(handler)} is configured`
  return `${fault}; \`kubectl annotate nodes --all ${runtimeHandlersAnnotation}=${handler}\` adds one`
}
