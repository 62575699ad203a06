// Keeps the output of containers and the values of Secrets out of whatever describes an experiment or its result.

import { isMap } from '../../../kubernetes/object/index.js'
import {
  hiddenText,
  hidePrivateText,
  redactObject,
  revealPrivateText,
  type TracedObject
} from '../../../runtime/trace/index.js'
import type { ExperimentHost } from './cluster-interface.js'

const omittedOutput = '(not shown without --container-output)'

/** Every result of a run passes through here, and so no report has to. */
export const resolvePrivateText = <V>(
  { showsContainerOutput }: Pick<ExperimentHost, 'showsContainerOutput'>,
  result: V
): V => (showsContainerOutput === true ? revealPrivateText(result) : hidePrivateText(result, omittedOutput))

/** Whether a name in kubectl's syntax, such as `secret/db`, selects Secrets. */
export const selectsSecrets = (name: unknown): boolean => typeof name === 'string' && /^secrets?\.?(\/|$)/i.test(name)

/** Whether a path within a Secret can lead to one of its values. */
export const isSecretPath = (path: string): boolean =>
  !/^\.?(type|immutable|kind|apiVersion|metadata\.(?!annotations)\w+)\b/.test(path)

/** Hides the values of Secrets in a part of an experiment file: in manifests, patches and conditions. */
export function withoutSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutSecrets)
  if (!isMap(value)) return value
  if (value.kind === 'Secret' && 'metadata' in value) return redactObject(value as TracedObject)
  const isAboutSecrets = selectsSecrets(value.patch) || selectsSecrets(value.get)
  const entries = Object.entries(value).map(([key, member]) => {
    const isPrivate = isAboutSecrets && ['with', 'where', 'unless'].includes(key)
    return [key, isPrivate ? hiddenText : withoutSecrets(member)]
  })
  return Object.fromEntries(entries)
}

/** The order of keys does not matter, but `redactObject` changes it. */
const sortedKeys = (_key: string, value: unknown): unknown =>
  isMap(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value

export const hasSecrets = (value: unknown): boolean =>
  JSON.stringify(withoutSecrets(value), sortedKeys) !== JSON.stringify(value, sortedKeys)
