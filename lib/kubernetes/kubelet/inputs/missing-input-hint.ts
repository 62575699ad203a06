// Adds a hint to the error of a pod that waits for a missing Secret or ConfigMap. The program that should create the
// object may be simulated, in which case it never will. The hint tells the user how to create the object.

import type { ContainerRuntime } from '../container-runtime-interface.js'

/** An image name with no stand-in of its own. It is used to test whether unknown images are simulated. */
const imageWithoutStandIn = 'kabuki.dev/any'

/** Returns upstream's error message, followed by a hint if one applies. */
export function withMissingInputHint(
  runtime: Pick<ContainerRuntime, 'standInFor'>,
  namespace: string,
  message: string
): string {
  const [, kind, name] = /^(secret|configmap) "(.+)" not found$/.exec(message) ?? []
  if (kind === undefined || runtime.standInFor(imageWithoutStandIn) === undefined) return message
  const command = kind === 'secret' ? 'secret generic' : kind
  return `${message}: if a program that is simulated here should have made it, run: kubectl create ${command} ${name} -n ${namespace}`
}
