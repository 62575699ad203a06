// The DefaultIngressClass plugin assigns the default class to an Ingress that specifies none.

import { type Ingress, ingressClassKind } from '../../../kinds/index.js'
import { findDefaultName } from '../../storage/cache-lookup.js'
import type { AdmissionPlugin } from '../plugin.js'

export const defaultIngressClass: AdmissionPlugin = {
  name: 'DefaultIngressClass',
  handles: [{ operations: ['CREATE'], group: 'networking.k8s.io', resources: ['ingresses'] }],
  admit(reader, { object }) {
    const { metadata, spec } = object as Ingress
    if (spec.ingressClassName !== undefined || metadata.annotations?.['kubernetes.io/ingress.class'] !== undefined)
      return
    const name = findDefaultName(reader, ingressClassKind, ['ingressclass.kubernetes.io/is-default-class'])
    if (name !== undefined) spec.ingressClassName = name
  }
}
