// Stand-ins: how kabuki's own nodes are told from real ones, in a cluster that other machines can join.

/** A label of each of kabuki's own nodes, with the value `true`, and the key of their taint. */
export const standInLabel = 'kabuki.dev/stand-in'
export const standInTaint = { key: standInLabel, value: 'true', effect: 'NoSchedule' } as const
/** On a Node that was given the taint. It is given once, so whoever takes it away is not overruled. */
export const standInTainted = 'kabuki.dev/tainted'
/** The ConfigMap that says that real nodes are expected. While its `taint` is `true`, kabuki's own nodes get the taint. */
export const standInSettings = { namespace: 'kube-system', name: 'kabuki-stand-ins' } as const

export const standInSettingsMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: standInSettings, data: { taint: 'true' } } as const

export const isStandIn = ({ metadata }: { readonly metadata: { readonly labels?: Readonly<Record<string, string>> } }): boolean =>
  metadata.labels?.[standInLabel] === 'true'

/** Whether a kabuki has a node of that name, or may have one some day. */
export const isOwnNodeName = (name: string): boolean => /^(m\d+-)?worker-\d+$/.test(name)
