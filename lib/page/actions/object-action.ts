// Object action: what somebody who looks at a cluster may do to its objects.

export type ObjectAction =
  /** Objects as YAML or JSON, applied one after the other. */
  | { readonly action: 'apply'; readonly text: string }
  /** An object, by where the store keeps it: `deployments/default/web`. */
  | { readonly action: 'remove'; readonly key: string }

export const textLengthMax = 256 * 1024
