// The result of converting an API string to the canonical form in which it is stored.

export type CanonicalResult = { readonly text: string } | { readonly error: string }
