// Chooses the requests that apply an object. Server-side apply comes first. It rejects a list with a repeated key, such
// as a variable that a chart overrides, although `kubectl apply` accepts it. Such an object is created, or patched if
// it exists.

export type ApplyMethod = 'apply' | 'create' | 'merge'

/** `path` is the path of the object. */
export function applyRequestOf(
  method: ApplyMethod,
  path: string,
  fieldManager: string
): { readonly method: 'PATCH' | 'POST'; readonly path: string; readonly contentType: string } {
  const query = `?fieldManager=${fieldManager}`
  if (method === 'apply')
    return { method: 'PATCH', path: `${path}${query}&force=true`, contentType: 'application/apply-patch+yaml' }
  const strict = `${query}&fieldValidation=Strict`
  if (method === 'create')
    return { method: 'POST', path: path.replace(/\/[^/]*$/, '') + strict, contentType: 'application/json' }
  return { method: 'PATCH', path: path + strict, contentType: 'application/merge-patch+json' }
}

/** Returns the method to try after a rejection, or undefined if the rejection is final. */
export function fallbackAfter(
  method: ApplyMethod,
  { code, message }: { readonly code: number; readonly message: string }
): ApplyMethod | undefined {
  if (method === 'apply' && /duplicate entries for key|associative list/.test(message)) return 'create'
  return method === 'create' && code === 409 ? 'merge' : undefined
}
