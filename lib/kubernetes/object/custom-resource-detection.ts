// Distinguishes custom resources from built-in objects by their API group alone, for code that has no discovery
// information.

/**
 * The kind is not checked, because a custom kind may share its name with a built-in one, as Knative's Service does.
 * Kinds in a `*.k8s.io` group, such as Gateway, count as built-in.
 */
export const isCustomResource = ({ apiVersion = '' }: { readonly apiVersion?: string }): boolean =>
  apiVersion.includes('.') && !apiVersion.includes('.k8s.io/')
