// Custom: tells the objects of CustomResourceDefinitions from built-in ones by their group alone, for code that has no discovery.

/** A custom kind may have the name of a built-in one, as Knative's Service has. Those in a group of `*.k8s.io`, such as Gateway, count as built-in. */
export const isCustom = ({ apiVersion = '' }: { readonly apiVersion?: string }): boolean =>
  apiVersion.includes('.') && !apiVersion.includes('.k8s.io/')
