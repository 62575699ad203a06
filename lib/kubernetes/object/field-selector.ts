// Parses and evaluates field selectors such as `status.phase=Running,spec.nodeName!=n1`. Only equality and inequality
// are supported, and only for the fields that a kind makes selectable.

export interface FieldRequirement {
  readonly field: string
  readonly operator: '=' | '!='
  readonly value: string
}

export interface FieldSelector {
  readonly requirements: readonly FieldRequirement[]
}

export type FieldSelectorResult =
  { readonly ok: true; readonly selector: FieldSelector } | { readonly ok: false; readonly fault: string }

const commonFields = ['metadata.name', 'metadata.namespace']

const unsupportedFieldMessage = (name: string, fields: SelectableFields | undefined): string =>
  fields !== undefined
    ? (fields.unsupportedMessage?.(name) ?? `field label not supported: ${name}`)
    : `${JSON.stringify(name)} is not a known field selector: only ${commonFields.map(field => JSON.stringify(field)).join(', ')}`

/** The fields that a kind makes selectable in addition to `metadata.name`. */
export interface SelectableFields {
  readonly names: readonly string[]
  /** Whether `metadata.namespace` is selectable. */
  readonly namespaced: boolean
  /** Returns the error message for an unsupported field, if the kind does not use the standard one. */
  readonly unsupportedMessage?: ((name: string) => string) | undefined
}

/** `fields` is undefined if the kind has no selectable fields of its own. Errors use upstream's BadRequest messages. */
export function parseFieldSelector(text: string, fields: SelectableFields | undefined): FieldSelectorResult {
  const supported =
    fields === undefined ? commonFields : [...(fields.namespaced ? commonFields : ['metadata.name']), ...fields.names]
  const requirements: FieldRequirement[] = []
  for (const term of text.split(',').sort()) {
    if (term === '') continue
    const requirement = parseRequirement(term)
    if (requirement === undefined)
      return { ok: false, fault: `invalid selector: '${text}'; can't understand '${term}'` }
    if (!supported.includes(requirement.field))
      return { ok: false, fault: unsupportedFieldMessage(requirement.field, fields) }
    requirements.push(requirement)
  }
  return { ok: true, selector: { requirements } }
}

/** As in upstream, a missing field is treated as the empty string. */
export function matchesFields(selector: FieldSelector, object: { field(name: string): string | undefined }): boolean {
  for (const { field, operator, value } of selector.requirements) {
    if (((object.field(field) ?? '') === value) !== (operator === '=')) return false
  }
  return true
}

/**
 * Returns the value that the selector requires for a field, if any. This allows watches to be indexed by node or name.
 */
export function exactField(selector: FieldSelector, field: string): string | undefined {
  return selector.requirements.find(requirement => requirement.field === field && requirement.operator === '=')?.value
}

function parseRequirement(term: string): FieldRequirement | undefined {
  for (const operator of ['!=', '==', '='] as const) {
    const pieces = term.split(operator)
    if (pieces.length === 2) {
      return { field: pieces[0] as string, operator: operator === '!=' ? '!=' : '=', value: pieces[1] as string }
    }
  }
  return undefined
}
