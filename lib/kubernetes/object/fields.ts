// Field selectors: `status.phase=Running,spec.nodeName!=n1`. Equality only, and only of the fields a kind offers.

export interface FieldRequirement {
  readonly field: string
  readonly operator: '=' | '!='
  readonly value: string
}

export interface FieldSelector {
  readonly requirements: readonly FieldRequirement[]
}

export type FieldSelectorResult = { readonly ok: true; readonly selector: FieldSelector } | { readonly ok: false; readonly fault: string }

export const everyField: FieldSelector = { requirements: [] }

const common = ['metadata.name', 'metadata.namespace']

const unknownText = (name: string, fields: SelectableFields | undefined): string =>
  fields !== undefined
    ? (fields.refusal?.(name) ?? `field label not supported: ${name}`)
    : `${JSON.stringify(name)} is not a known field selector: only ${common.map(one => JSON.stringify(one)).join(', ')}`

/** What a kind offers beyond its name. */
export interface SelectableFields {
  readonly names: readonly string[]
  /** Its objects are in namespaces, and selected by them. */
  readonly namespaced: boolean
  /** How it refuses others, if not as most kinds do. */
  readonly refusal?: ((name: string) => string) | undefined
}

/** `fields`: undefined if the kind never has any of its own. Faults are upstream's words, for a BadRequest. */
export function parseFieldSelector(text: string, fields: SelectableFields | undefined): FieldSelectorResult {
  const known = fields === undefined ? common : [...(fields.namespaced ? common : ['metadata.name']), ...fields.names]
  const requirements: FieldRequirement[] = []
  for (const part of text.split(',').sort()) {
    if (part === '') continue
    const requirement = parseRequirement(part)
    if (requirement === undefined) return { ok: false, fault: `invalid selector: '${text}'; can't understand '${part}'` }
    if (!known.includes(requirement.field)) return { ok: false, fault: unknownText(requirement.field, fields) }
    requirements.push(requirement)
  }
  return { ok: true, selector: { requirements } }
}

/** A field that is not there is the empty string, as upstream's. */
export function matchesFields(selector: FieldSelector, object: { field(name: string): string | undefined }): boolean {
  for (const { field, operator, value } of selector.requirements) {
    if (((object.field(field) ?? '') === value) !== (operator === '=')) return false
  }
  return true
}

/** The value the selector demands of that field, if it demands one: what lets a watch index by node or name. */
export function exactField(selector: FieldSelector, field: string): string | undefined {
  return selector.requirements.find(requirement => requirement.field === field && requirement.operator === '=')?.value
}

function parseRequirement(part: string): FieldRequirement | undefined {
  for (const operator of ['!=', '==', '='] as const) {
    const pieces = part.split(operator)
    if (pieces.length === 2) {
      return { field: pieces[0] as string, operator: operator === '!=' ? '!=' : '=', value: pieces[1] as string }
    }
  }
  return undefined
}
