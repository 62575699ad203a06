// Validates the environment variables of a container and their sources.

import { dns1123LabelFaults, dns1123SubdomainFaults, envNameFaults, subdomainName } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import type { Container, EnvFromSource, EnvVar, PodSpec } from '../pod-spec.js'
import { checkNoBacksteps } from './paths.js'
import { checkFieldReference, checkKeyReference, checkResourceReference, environmentFields } from './references.js'

export function checkEnvironment(faults: Faults, container: Container): void {
  faults.each('env', container.env, checkVariable)
  if (container.envFrom === undefined) return
  faults.enter('envFrom')
  for (let index = 0; index < container.envFrom.length; index++) checkSource(faults, container.envFrom[index] as EnvFromSource, index)
  faults.leave()
}

function checkVariable(faults: Faults, variable: EnvVar): void {
  faults.matchNeeded('name', variable.name, envNameFaults)
  if (variable.valueFrom !== undefined) faults.within('valueFrom', variable.valueFrom, checkValueFrom, variable.value ?? '')
}

function checkValueFrom(faults: Faults, source: NonNullable<EnvVar['valueFrom']>, value: string): void {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef } = source
  faults.within('fieldRef', fieldRef, checkFieldReference, environmentFields)
  faults.within('resourceFieldRef', resourceFieldRef, checkResourceReference, false)
  faults.within('configMapKeyRef', configMapKeyRef, checkKeyReference)
  faults.within('secretKeyRef', secretKeyRef, checkKeyReference)
  faults.within('fileKeyRef', fileKeyRef, checkFileKey)
  const count = given(fieldRef) + given(resourceFieldRef) + given(configMapKeyRef) + given(secretKeyRef) + given(fileKeyRef)
  if (count === 0) {
    const last = faults.gates.has('EnvFiles') ? ', `secretKeyRef` or `fileKeyRef`' : ' or `secretKeyRef`'
    faults.invalid('', '', `must specify one of: \`fieldRef\`, \`resourceFieldRef\`, \`configMapKeyRef\`${last}`)
  } else if (value !== '') faults.invalid('', '', 'may not be specified when `value` is not empty')
  else if (count > 1) faults.invalid('', '', 'may not have more than one field specified at a time')
}

function checkFileKey(faults: Faults, { key, volumeName, path = '' }: { key?: string; volumeName?: string; path?: string }): void {
  faults.matchNeeded('key', key, envNameFaults)
  faults.matchNeeded('volumeName', volumeName, dns1123LabelFaults)
  faults.needs('path', path)
  checkNoBacksteps(faults, 'path', path)
}

/** A `fileKeyRef` must refer to an emptyDir volume of the pod. */
export function checkEnvFiles(faults: Faults, spec: PodSpec): void {
  let isEmptyDir: ReadonlyMap<string, boolean> | undefined
  const check = (_faults: Faults, { valueFrom }: EnvVar): void => {
    if (valueFrom?.fileKeyRef === undefined) return
    isEmptyDir ??= new Map(spec.volumes?.map(({ name = '', emptyDir }) => [name, emptyDir !== undefined]))
    const { volumeName = '' } = valueFrom.fileKeyRef
    const path = 'valueFrom.fileKeyRef.volumeName'
    if (!isEmptyDir.has(volumeName)) faults.notFound(path, volumeName)
    else if (!isEmptyDir.get(volumeName)) faults.invalid(path, volumeName, 'referenced volume must be of type emptyDir')
  }
  for (const list of ['initContainers', 'containers', 'ephemeralContainers'] as const)
    faults.each(list, spec[list], (_faults, { env }) => faults.each('env', env, check))
}

const given = (part: unknown): number => (part === undefined ? 0 : 1)

// Upstream reports a wrong number of sources on the list, not on the element.
function checkSource(faults: Faults, source: EnvFromSource, index: number): void {
  faults.enter(index)
  faults.matchGiven('prefix', source.prefix, envNameFaults)
  faults.within('configMapRef', source.configMapRef, checkSourceName)
  faults.within('secretRef', source.secretRef, checkSourceName)
  faults.leave()
  const count = given(source.configMapRef) + given(source.secretRef)
  if (count === 0) faults.invalid('', '', 'must specify one of: `configMapRef` or `secretRef`')
  else if (count > 1) faults.invalid('', '', 'may not have more than one field specified at a time')
}

function checkSourceName(faults: Faults, { name }: { name?: string }): void {
  faults.matchNeeded('name', name, maskedName)
}

/** Upstream validates this name as a prefix, so a trailing dash is allowed. */
const maskedName = (name: string): readonly string[] => (name.endsWith('-') ? subdomainName(name, true) : dns1123SubdomainFaults(name))
