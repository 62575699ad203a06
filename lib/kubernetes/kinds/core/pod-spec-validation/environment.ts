// Validates the environment variables of a container and their sources.

import { dns1123LabelErrors, dns1123SubdomainErrors, envNameErrors, subdomainName } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import type { Container, EnvFromSource, EnvVar, PodSpec } from '../pod-spec-interfaces.js'
import {
  checkFieldReference,
  checkKeyReference,
  checkResourceReference,
  environmentFields
} from './value-from-references.js'
import { checkNoBacksteps } from './volume-paths.js'

export function checkEnvironment(validator: FieldValidator, container: Container): void {
  validator.each('env', container.env, checkVariable)
  if (container.envFrom === undefined) return
  validator.enter('envFrom')
  for (let index = 0; index < container.envFrom.length; index++)
    checkSource(validator, container.envFrom[index] as EnvFromSource, index)
  validator.leave()
}

function checkVariable(validator: FieldValidator, variable: EnvVar): void {
  validator.matchRequired('name', variable.name, envNameErrors)
  if (variable.valueFrom !== undefined)
    validator.within('valueFrom', variable.valueFrom, checkValueFrom, variable.value ?? '')
}

function checkValueFrom(validator: FieldValidator, source: NonNullable<EnvVar['valueFrom']>, value: string): void {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef } = source
  validator.within('fieldRef', fieldRef, checkFieldReference, environmentFields)
  validator.within('resourceFieldRef', resourceFieldRef, checkResourceReference, false)
  validator.within('configMapKeyRef', configMapKeyRef, checkKeyReference)
  validator.within('secretKeyRef', secretKeyRef, checkKeyReference)
  validator.within('fileKeyRef', fileKeyRef, checkFileKey)
  const count =
    countIfSet(fieldRef) +
    countIfSet(resourceFieldRef) +
    countIfSet(configMapKeyRef) +
    countIfSet(secretKeyRef) +
    countIfSet(fileKeyRef)
  if (count === 0) {
    const last = validator.gates.has('EnvFiles') ? ', `secretKeyRef` or `fileKeyRef`' : ' or `secretKeyRef`'
    validator.invalid('', '', `must specify one of: \`fieldRef\`, \`resourceFieldRef\`, \`configMapKeyRef\`${last}`)
  } else if (value !== '') validator.invalid('', '', 'may not be specified when `value` is not empty')
  else if (count > 1) validator.invalid('', '', 'may not have more than one field specified at a time')
}

function checkFileKey(
  validator: FieldValidator,
  { key, volumeName, path = '' }: { key?: string; volumeName?: string; path?: string }
): void {
  validator.matchRequired('key', key, envNameErrors)
  validator.matchRequired('volumeName', volumeName, dns1123LabelErrors)
  validator.requireNonEmpty('path', path)
  checkNoBacksteps(validator, 'path', path)
}

/** A `fileKeyRef` must refer to an emptyDir volume of the pod. */
export function checkEnvFiles(validator: FieldValidator, spec: PodSpec): void {
  let isEmptyDir: ReadonlyMap<string, boolean> | undefined
  const check = (_validator: FieldValidator, { valueFrom }: EnvVar): void => {
    if (valueFrom?.fileKeyRef === undefined) return
    isEmptyDir ??= new Map(spec.volumes?.map(({ name = '', emptyDir }) => [name, emptyDir !== undefined]))
    const { volumeName = '' } = valueFrom.fileKeyRef
    const path = 'valueFrom.fileKeyRef.volumeName'
    if (!isEmptyDir.has(volumeName)) validator.notFound(path, volumeName)
    else if (!isEmptyDir.get(volumeName))
      validator.invalid(path, volumeName, 'referenced volume must be of type emptyDir')
  }
  for (const list of ['initContainers', 'containers', 'ephemeralContainers'] as const)
    validator.each(list, spec[list], (_validator, { env }) => validator.each('env', env, check))
}

const countIfSet = (value: unknown): number => (value === undefined ? 0 : 1)

// Upstream reports a wrong number of sources on the list, not on the element.
function checkSource(validator: FieldValidator, source: EnvFromSource, index: number): void {
  validator.enter(index)
  validator.matchIfSet('prefix', source.prefix, envNameErrors)
  validator.within('configMapRef', source.configMapRef, checkSourceName)
  validator.within('secretRef', source.secretRef, checkSourceName)
  validator.leave()
  const count = countIfSet(source.configMapRef) + countIfSet(source.secretRef)
  if (count === 0) validator.invalid('', '', 'must specify one of: `configMapRef` or `secretRef`')
  else if (count > 1) validator.invalid('', '', 'may not have more than one field specified at a time')
}

function checkSourceName(validator: FieldValidator, { name }: { name?: string }): void {
  validator.matchRequired('name', name, validateSourceName)
}

/** Upstream validates this name as a prefix, so a trailing dash is allowed. */
const validateSourceName = (name: string): readonly string[] =>
  name.endsWith('-') ? subdomainName(name, true) : dns1123SubdomainErrors(name)
