// The types, defaults and validation that the bindings of validating and mutating admission policies share. A binding
// names a policy, the resources that it applies to, and its parameters.

import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1123SubdomainFaults,
  formatLabelSelector,
  type LabelSelector,
  nameColumn,
  pathSegmentFaults
} from '../../object/index.js'
import { type KindDefinition, specChanged } from '../definition.js'
import type { Faults } from '../faults.js'
import { checkMatch, defaultMatch, type MatchResources } from './match-rules.js'
import { staticNames } from './static-names.js'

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

type Shared = 'allowUnconditionalUpdate' | 'defaults' | 'generationChanged' | 'columns' | 'cells' | keyof typeof staticNames

export const policyBindingDefinition: Required<Pick<KindDefinition<ApiObject & { spec: PolicyBindingSpec }>, Shared>> = {
  ...staticNames,
  allowUnconditionalUpdate: false,
  defaults: binding => {
    binding.spec ??= {}
    defaultMatch(binding.spec.matchResources)
  },
  generationChanged: specChanged,
  columns: [nameColumn, column('PolicyName', 'The policy that holds.'), column('ParamRef', 'Its parameters.'), ageColumn],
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

export function checkPolicyBinding(faults: Faults, spec: PolicyBindingSpec): void {
  faults.matchNeeded('policyName', spec.policyName, dns1123SubdomainFaults)
  faults.within('paramRef', spec.paramRef, checkParam)
  faults.within('matchResources', spec.matchResources, checkMatch)
}

const actionsWithoutParam = ['Deny', 'Allow']

function checkParam(faults: Faults, { name = '', selector, parameterNotFoundAction }: ParamRef): void {
  const detail = 'name and selector are mutually exclusive'
  if (name !== '') {
    faults.match('name', name, text => pathSegmentFaults(text, false))
    if (selector !== undefined) faults.forbidden('name', detail)
  }
  if (selector !== undefined) {
    faults.labelSelector('selector', selector)
    if (name !== '') faults.forbidden('selector', detail)
  }
  if (name === '' && selector === undefined) faults.required('', 'one of name or selector must be specified')
  faults.oneOf('parameterNotFoundAction', parameterNotFoundAction, actionsWithoutParam)
}
