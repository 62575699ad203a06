// Validates the pod annotations that Kubernetes interprets. Most of them are deprecated equivalents of fields.

import { getOwn } from '../../../../runtime/std/index.js'
import type { ObjectMeta } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { int32Max } from '../../validation.js'
import type { Container, PodSpec, SecurityProfile } from '../pod-spec.js'
import { checkDescending } from './paths.js'

type Annotations = NonNullable<ObjectMeta['annotations']>

export const mirrorAnnotation = 'kubernetes.io/config.mirror'
export const appArmorPrefix = 'container.apparmor.security.beta.kubernetes.io/'
export const seccompPod = 'seccomp.security.alpha.kubernetes.io/pod'
export const seccompPrefix = 'container.seccomp.security.alpha.kubernetes.io/'
const deletionCost = 'controller.kubernetes.io/pod-deletion-cost'
const costForm = /^(?:0|-?[1-9][0-9]*)$/

/** The validator must already be positioned at the metadata. */
export function checkPodAnnotations(faults: Faults, annotations: Annotations | undefined, spec: PodSpec): void {
  let names: ReadonlySet<string> | undefined
  for (const name in annotations) {
    const value = annotations[name] as string
    if (name === mirrorAnnotation) {
      if (!spec.nodeName) faults.invalid(at(name), value, 'must set spec.nodeName if mirror pod annotation is set')
    } else if (name === deletionCost) {
      if (!costForm.test(value) || Math.abs(Number(value)) > int32Max) faults.invalid(at(name), value, 'must be a 32bit integer')
    } else if (name === seccompPod || name.startsWith(seccompPrefix)) checkSeccomp(faults, name, value)
    else if (name.startsWith(appArmorPrefix)) {
      names ??= new Set(allContainers(spec).map(one => one.name))
      checkAppArmor(faults, name, value, names)
    }
  }
}

const at = (name: string): string => `annotations[${name}]`

function checkSeccomp(faults: Faults, name: string, value: string): void {
  if (value === 'runtime/default' || value === 'docker/default' || value === 'unconfined') return
  const path = `annotations.${name}`
  if (value.startsWith('localhost/')) checkDescending(faults, path, value.slice('localhost/'.length))
  else faults.invalid(path, value, 'must be a valid seccomp profile')
}

function checkAppArmor(faults: Faults, name: string, value: string, containers: ReadonlySet<string>): void {
  const container = name.slice(appArmorPrefix.length)
  if (!containers.has(container)) faults.invalid(at(name), container, 'container not found')
  if (value === '' || value === 'runtime/default' || value === 'unconfined' || value.startsWith('localhost/')) return
  faults.invalid(at(name), value, `invalid AppArmor profile name: ${JSON.stringify(value)}`)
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
export function checkProfilesAgree(faults: Faults, annotations: Annotations | undefined, spec: PodSpec): void {
  if (annotations === undefined) return
  const own = annotations[seccompPod]
  if (own !== undefined) compare(faults, 'securityContext.seccompProfile', spec.securityContext?.seccompProfile, own, 'seccomp')
  const lists = { initContainers: spec.initContainers, containers: spec.containers }
  for (const [list, containers] of Object.entries(lists)) {
    containers?.forEach(({ name, securityContext }, index) => {
      const path = `${list}[${index}].securityContext`
      const seccomp = getOwn(annotations, seccompPrefix + name)
      if (seccomp !== undefined) compare(faults, `${path}.seccompProfile`, securityContext?.seccompProfile, seccomp, 'seccomp')
      const appArmor = getOwn(annotations, appArmorPrefix + name)
      if (appArmor === undefined || spec.os?.name === 'windows') return
      compare(
        faults,
        `${path}.appArmorProfile`,
        securityContext?.appArmorProfile ?? spec.securityContext?.appArmorProfile,
        appArmor,
        'apparmor'
      )
    })
  }
}

function compare(faults: Faults, path: string, profile: SecurityProfile | undefined, annotation: string, what: string): void {
  if (profile === undefined) return
  const isLocal = annotation.startsWith('localhost/')
  const stated = isLocal ? 'Localhost' : annotation === 'unconfined' ? 'Unconfined' : 'RuntimeDefault'
  if (profile.type !== stated) faults.forbidden(`${path}.type`, `${what} type in annotation and field must match`)
  else if (isLocal && profile.localhostProfile !== annotation.slice('localhost/'.length)) {
    faults.forbidden(`${path}.localhostProfile`, `${what} profile in annotation and field must match`)
  }
}
