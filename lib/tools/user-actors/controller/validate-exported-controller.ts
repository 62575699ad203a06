// Validates the controller that a file exports. Unknown fields are rejected, so that they are not silently ignored.

import type { Controller } from '../entry-point/index.js'

const fields = ['name', 'for', 'owns', 'rules', 'reconcile']
const ruleFields = ['apiGroups', 'resources', 'verbs']
const kindExample = "{ apiVersion: 'apps/v1', kind: 'Deployment' }"
const ruleExample = "{ apiGroups: [''], resources: ['configmaps'], verbs: ['create'] }"

/** If the definition is invalid, throws an error that tells the user how to fix it. */
export function validateController(exported: unknown): Controller {
  const problem = findProblem(exported)
  if (problem !== undefined) throw new Error(problem)
  return exported as Controller
}

function findProblem(exported: unknown): string | undefined {
  if (!isRecord(exported))
    return "it exports no controller: write `export default defineController({ … })`, from 'kabuki/actors'"
  if ('machines' in exported)
    return 'it exports a system, which runs without a cluster: use `kabuki run` or `kabuki sim`'
  const { name, owns = [], rules = [], reconcile } = exported
  const unknown = Object.keys(exported).find(field => !fields.includes(field))
  if (unknown !== undefined) return `a controller has no field ${unknown}: the fields are ${fields.join(', ')}`
  if (typeof name !== 'string') return "a controller needs a name, such as name: 'budgets'"
  if (!isKind(exported.for)) return `\`for\` must be the kind that it reconciles, such as ${kindExample}`
  if (!Array.isArray(owns) || !owns.every(isKind)) return `\`owns\` must be a list of kinds, such as [${kindExample}]`
  if (!Array.isArray(rules) || !rules.every(isRule))
    return `\`rules\` must be a list of ClusterRole rules, such as [${ruleExample}]`
  if (typeof reconcile !== 'function') return 'a controller needs `*reconcile(ctx, request) { … }`'
  return undefined
}

export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null
const isStringArray = (value: unknown): boolean => Array.isArray(value) && value.every(item => typeof item === 'string')

export const hasKind = (value: unknown): boolean => isRecord(value) && isStringArray([value.apiVersion, value.kind])
const isKind = (value: unknown): boolean => hasKind(value) && Object.keys(value as object).length === 2

const isRule = (rule: unknown): boolean =>
  isRecord(rule) &&
  ruleFields.every(field => field in rule) &&
  Object.entries(rule).every(
    ([field, values]) => [...ruleFields, 'resourceNames'].includes(field) && isStringArray(values)
  )
