// The DefaultIngressClass plugin assigns the default class to an Ingress that specifies none.

import { type Ingress, ingressClassKind } from '../../../kinds/index.js'
import { defaultOf } from '../../storage/lookup.js'
import type { Plugin } from '../plugin.js'

export const defaultIngressClass: Plugin = {
  name: 'DefaultIngressClass',
  handles: [{ operations: ['CREATE'], group: 'networking.k8s.io', resources: ['ingresses'] }],
  admit(reader, { object }) {
    const { metadata, spec } = object as Ingress
    if (spec.ingressClassName !== undefined || metadata.annotations?.['kubernetes.io/ingress.class'] !== undefined) return
    const name = defaultOf(reader, ingressClassKind, ['ingressclass.kubernetes.io/is-default-class'])
    if (name !== undefined) spec.ingressClassName = name
  }
}
