// Validates the pod annotations that Kubernetes interprets. Most of them are deprecated equivalents of fields.

import { getOwn } from '../../../../runtime/std/index.js'
import type { ObjectMeta } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { int32Max } from '../../validation.js'
import type { Container, PodSpec, SecurityProfile } from '../pod-spec-interfaces.js'
import { checkDescendingPath } from './volume-paths.js'

type Annotations = NonNullable<ObjectMeta['annotations']>

export const mirrorAnnotation = 'kubernetes.io/config.mirror'
export const appArmorPrefix = 'container.apparmor.security.beta.kubernetes.io/'
export const seccompPod = 'seccomp.security.alpha.kubernetes.io/pod'
export const seccompPrefix = 'container.seccomp.security.alpha.kubernetes.io/'
const deletionCost = 'controller.kubernetes.io/pod-deletion-cost'
const deletionCostPattern = /^(?:0|-?[1-9][0-9]*)$/

/** The validator must already be positioned at the metadata. */
export function checkPodAnnotations(
  validator: FieldValidator,
  annotations: Annotations | undefined,
  spec: PodSpec
): void {
  let names: ReadonlySet<string> | undefined
  for (const name in annotations) {
    const value = annotations[name] as string
    if (name === mirrorAnnotation) {
      if (!spec.nodeName)
        validator.invalid(annotationPath(name), value, 'must set spec.nodeName if mirror pod annotation is set')
    } else if (name === deletionCost) {
      if (!deletionCostPattern.test(value) || Math.abs(Number(value)) > int32Max)
        validator.invalid(annotationPath(name), value, 'must be a 32bit integer')
    } else if (name === seccompPod || name.startsWith(seccompPrefix)) checkSeccomp(validator, name, value)
    else if (name.startsWith(appArmorPrefix)) {
      names ??= new Set(allContainers(spec).map(container => container.name))
      checkAppArmor(validator, name, value, names)
    }
  }
}

const annotationPath = (name: string): string => `annotations[${name}]`

function checkSeccomp(validator: FieldValidator, name: string, value: string): void {
  if (value === 'runtime/default' || value === 'docker/default' || value === 'unconfined') return
  const path = `annotations.${name}`
  if (value.startsWith('localhost/')) checkDescendingPath(validator, path, value.slice('localhost/'.length))
  else validator.invalid(path, value, 'must be a valid seccomp profile')
}

function checkAppArmor(validator: FieldValidator, name: string, value: string, containers: ReadonlySet<string>): void {
  const container = name.slice(appArmorPrefix.length)
  if (!containers.has(container)) validator.invalid(annotationPath(name), container, 'container not found')
  if (value === '' || value === 'runtime/default' || value === 'unconfined' || value.startsWith('localhost/')) return
  validator.invalid(annotationPath(name), value, `invalid AppArmor profile name: ${JSON.stringify(value)}`)
}

export const allContainers = (spec: PodSpec): readonly Container[] => [
  ...(spec.initContainers ?? []),
  ...spec.containers,
  ...(spec.ephemeralContainers ?? [])
]

/**
 * If both an annotation and a field specify a security profile, they must agree. The validator must already be
 * positioned at the spec.
 */
export function checkProfilesAgree(
  validator: FieldValidator,
  annotations: Annotations | undefined,
  spec: PodSpec
): void {
  if (annotations === undefined) return
  const podAnnotation = annotations[seccompPod]
  if (podAnnotation !== undefined)
    checkProfileMatches(
      validator,
      'securityContext.seccompProfile',
      spec.securityContext?.seccompProfile,
      podAnnotation,
      'seccomp'
    )
  const lists = { initContainers: spec.initContainers, containers: spec.containers }
  for (const [list, containers] of Object.entries(lists)) {
    containers?.forEach(({ name, securityContext }, index) => {
      const path = `${list}[${index}].securityContext`
      const seccomp = getOwn(annotations, seccompPrefix + name)
      if (seccomp !== undefined)
        checkProfileMatches(validator, `${path}.seccompProfile`, securityContext?.seccompProfile, seccomp, 'seccomp')
      const appArmor = getOwn(annotations, appArmorPrefix + name)
      if (appArmor === undefined || spec.os?.name === 'windows') return
      checkProfileMatches(
        validator,
        `${path}.appArmorProfile`,
        securityContext?.appArmorProfile ?? spec.securityContext?.appArmorProfile,
        appArmor,
        'apparmor'
      )
    })
  }
}

function checkProfileMatches(
  validator: FieldValidator,
  path: string,
  profile: SecurityProfile | undefined,
  annotation: string,
  mechanism: string
): void {
  if (profile === undefined) return
  const isLocal = annotation.startsWith('localhost/')
  const annotationType = isLocal ? 'Localhost' : annotation === 'unconfined' ? 'Unconfined' : 'RuntimeDefault'
  if (profile.type !== annotationType)
    validator.forbidden(`${path}.type`, `${mechanism} type in annotation and field must match`)
  else if (isLocal && profile.localhostProfile !== annotation.slice('localhost/'.length)) {
    validator.forbidden(`${path}.localhostProfile`, `${mechanism} profile in annotation and field must match`)
  }
}
