// Words a container's start errors for the record of causes. The runtime sees expanded variables, and its messages may
// quote them in any form. So they are left out if a variable comes from a Secret, and the spec is quoted instead.

import { environmentSources } from '../container-environment/index.js'
import type { Container } from '../kinds/index.js'

const lengthMax = 300
const systemErrorPattern =
  /executable file not found in \$PATH|no such file or directory|permission denied|(?:is|not) a directory|exec format error/
const omission = 'the message is left out, because it may have the value of a Secret'

/** An init container may have copied a Secret into the file that a variable comes from. */
const mayHaveSecrets = (container: Container): boolean =>
  environmentSources(container).secrets.size > 0 ||
  (container.env ?? []).some(({ valueFrom }) => valueFrom?.fileKeyRef !== undefined)

/** Describes an error that the runtime has reported before it ran the program. */
export const describeRuntimeError = (container: Container, message: string): string =>
  mayHaveSecrets(container) ? (systemErrorPattern.exec(message)?.[0] ?? omission) : message

/** Describes the exit of a container whose program could not be started. */
export function describeStartError(container: Container, message: string): string {
  if (!mayHaveSecrets(container)) return message.replace(/^.*?(?=exec: )/s, '').slice(0, lengthMax)
  const program = container.command?.[0]
  const error = describeRuntimeError(container, message)
  return program === undefined ? error : `exec: ${JSON.stringify(program.slice(0, lengthMax))}: ${error}`
}
