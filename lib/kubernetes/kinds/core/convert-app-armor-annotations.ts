// Copies the deprecated AppArmor annotations of a new pod to the equivalent `appArmorProfile` fields
// (`applyAppArmorVersionSkew` in pkg/registry/core/pod/strategy.go).

import { getOwn } from '../../../runtime/std/index.js'
import { deepEqual } from '../../object/index.js'
import type { Container, Pod, PodSpec, SecurityProfile } from './pod-spec-interfaces.js'
import { allContainers, appArmorPrefix } from './pod-spec-validation/annotations.js'

const localPrefix = 'localhost/'

/** Returns undefined if the annotation is not a valid profile. */
function profileOf(annotation: string): SecurityProfile | undefined {
  if (annotation === 'unconfined') return { type: 'Unconfined' }
  if (annotation === 'runtime/default') return { type: 'RuntimeDefault' }
  const localhostProfile = annotation.startsWith(localPrefix) ? annotation.slice(localPrefix.length) : ''
  return localhostProfile === '' || localhostProfile !== localhostProfile.trim()
    ? undefined
    : { type: 'Localhost', localhostProfile }
}

/** Returns the containers whose profile is specified only by an annotation. */
export function annotatedContainers(
  spec: PodSpec,
  annotations: Readonly<Record<string, string>> | undefined
): readonly Container[] {
  if (annotations === undefined) return []
  return allContainers(spec).filter(({ name, securityContext }) => {
    const annotation = getOwn(annotations, appArmorPrefix + name)
    if (annotation === undefined || securityContext?.appArmorProfile !== undefined) return false
    const podProfile = spec.securityContext?.appArmorProfile
    return podProfile === undefined || !deepEqual(podProfile, profileOf(annotation))
  })
}

export function copyAppArmor({ metadata: { annotations }, spec }: Pod): void {
  if (spec.os?.name === 'windows') return
  for (const container of annotatedContainers(spec, annotations)) {
    const appArmorProfile = profileOf(getOwn(annotations, appArmorPrefix + container.name) ?? '')
    if (appArmorProfile !== undefined) container.securityContext = { ...container.securityContext, appArmorProfile }
  }
}

export const appArmorWarning = 'deprecated since v1.30; use the "appArmorProfile" field instead'

/** Expects the pod as it was sent, before the annotations are copied to fields. */
export const appArmorWarnings = ({ metadata: { annotations }, spec }: Pod): readonly string[] =>
  spec.os?.name === 'windows'
    ? []
    : annotatedContainers(spec, annotations).map(
        ({ name }) => `metadata.annotations[${appArmorPrefix}${name}]: ${appArmorWarning}`
      )
