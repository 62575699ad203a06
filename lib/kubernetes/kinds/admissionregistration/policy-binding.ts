// The types, defaults and validation that the bindings of validating and mutating admission policies share. A binding
// names a policy, the resources that it applies to, and its parameters.

import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1123SubdomainErrors,
  formatLabelSelector,
  type LabelSelector,
  nameColumn,
  pathSegmentErrors
} from '../../object/index.js'
import { type KindDefinition, specChanged } from '../define-kind.js'
import type { FieldValidator } from '../field-validator.js'
import { checkMatch, defaultMatch, type MatchResources } from './match-rules.js'
import { staticNameChecks } from './reserved-name-suffix.js'

export interface PolicyBindingSpec {
  matchResources?: MatchResources
  paramRef?: ParamRef
  policyName?: string
}

export interface ParamRef {
  name?: string
  namespace?: string
  parameterNotFoundAction?: string // Allow, Deny
  selector?: LabelSelector
}

type SharedKeys =
  'allowUnconditionalUpdate' | 'defaults' | 'generationChanged' | 'columns' | 'cells' | keyof typeof staticNameChecks

export const policyBindingDefinition: Required<
  Pick<KindDefinition<ApiObject & { spec: PolicyBindingSpec }>, SharedKeys>
> = {
  ...staticNameChecks,
  allowUnconditionalUpdate: false,
  defaults: binding => {
    binding.spec ??= {}
    defaultMatch(binding.spec.matchResources)
  },
  generationChanged: specChanged,
  columns: [
    nameColumn,
    column('PolicyName', 'The policy that holds.'),
    column('ParamRef', 'Its parameters.'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    spec.policyName ?? '',
    formatParam(spec.paramRef),
    age(metadata.creationTimestamp, nowMs)
  ]
}

function formatParam(param: ParamRef | undefined): string {
  if (param === undefined) return '<unset>'
  const { name = '', namespace = '', selector } = param
  if (selector !== undefined) return formatLabelSelector(selector)
  return namespace === '' ? `*/${name}` : `${namespace}/${name}`
}

export function checkPolicyBinding(validator: FieldValidator, spec: PolicyBindingSpec): void {
  validator.matchRequired('policyName', spec.policyName, dns1123SubdomainErrors)
  validator.within('paramRef', spec.paramRef, checkParam)
  validator.within('matchResources', spec.matchResources, checkMatch)
}

const parameterNotFoundActions = ['Deny', 'Allow']

function checkParam(validator: FieldValidator, { name = '', selector, parameterNotFoundAction }: ParamRef): void {
  const detail = 'name and selector are mutually exclusive'
  if (name !== '') {
    validator.match('name', name, text => pathSegmentErrors(text, false))
    if (selector !== undefined) validator.forbidden('name', detail)
  }
  if (selector !== undefined) {
    validator.labelSelector('selector', selector)
    if (name !== '') validator.forbidden('selector', detail)
  }
  if (name === '' && selector === undefined) validator.required('', 'one of name or selector must be specified')
  validator.oneOf('parameterNotFoundAction', parameterNotFoundAction, parameterNotFoundActions)
}
