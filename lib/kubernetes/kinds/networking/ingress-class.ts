// Defines the IngressClass kind, which names the controller that implements the Ingresses of that class. As in
// upstream, users can install their own controllers.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  type FieldError,
  labelName,
  nameColumn
} from '../../object/index.js'
import { defineKind, specChanged } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkDomainPath, validateImmutable } from '../validation.js'
import { checkReference } from './ingress-validation.js'

export interface IngressClass extends ApiObject {
  spec: { controller?: string; parameters?: IngressClassParameters }
}

export interface IngressClassParameters {
  apiGroup?: string
  kind?: string
  name?: string
  namespace?: string
  scope?: string // Cluster, Namespace
}

const defaultAnnotation = 'ingressclass.kubernetes.io/is-default-class'

export const ingressClassKind: Kind<IngressClass> = defineKind<IngressClass>({
  ...names.ingressClasses,
  defaults: ingressClass => {
    ingressClass.spec ??= {}
    if (ingressClass.spec.parameters !== undefined) ingressClass.spec.parameters.scope ??= 'Cluster'
  },
  generationChanged: specChanged,
  validate: validateClass,
  validateUpdate: ({ spec }, { spec: old }) => validateImmutable('spec.controller', spec.controller, old.controller),
  columns: [
    nameColumn,
    column('Controller', 'Controller that is responsible for handling this class'),
    column('Parameters', 'A reference to a resource with additional parameters'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs, gates) => [
    (metadata.name ?? '') +
      (gates?.has('DefaultIngressClassMarked') && metadata.annotations?.[defaultAnnotation] === 'true'
        ? ' (default)'
        : ''),
    spec.controller ?? '',
    formatParameters(spec.parameters),
    age(metadata.creationTimestamp, nowMs)
  ]
})

function formatParameters(parameters: IngressClassParameters | undefined): string {
  if (parameters === undefined) return '<none>'
  const { apiGroup, kind = '', name = '' } = parameters
  return `${kind}${apiGroup === undefined ? '' : `.${apiGroup}`}/${name}`
}

const controllerBytesMax = 250
const scopes = ['Cluster', 'Namespace']

function validateClass({ spec }: IngressClass): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  if (byteLength(spec.controller ?? '') > controllerBytesMax) validator.tooLong('controller', controllerBytesMax)
  checkDomainPath(validator, 'controller', spec.controller)
  validator.within('parameters', spec.parameters, checkParameters)
  return validator.errors
}

function checkParameters(validator: FieldValidator, parameters: IngressClassParameters): void {
  checkReference(validator, parameters)
  const { scope, namespace } = parameters
  validator.oneOfIfSet('scope', scope, scopes)
  if (scope === 'Namespace') {
    if (namespace === undefined) validator.required('namespace', "`parameters.scope` is set to 'Namespace'")
    else validator.match('namespace', namespace, name => labelName(name, false))
  }
  if (scope === 'Cluster' && namespace !== undefined)
    validator.forbidden('namespace', "`parameters.scope` is set to 'Cluster'")
}
