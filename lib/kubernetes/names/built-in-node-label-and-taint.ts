// The label and taint that distinguish kabuki's stand-in nodes from real nodes, in a cluster that other machines can
// join.

/** Each of kabuki's own nodes has this label with the value `true`. It is also the key of their taint. */
export const standInLabel = 'kabuki.dev/stand-in'
export const standInTaint = { key: standInLabel, value: 'true', effect: 'NoSchedule' } as const
/** Marks a Node that has received the taint. The taint is added only once, so a user can remove it permanently. */
export const standInTaintedMarker = 'kabuki.dev/tainted'
/**
 * The ConfigMap that declares that real nodes are expected. While its `taint` key is `true`, kabuki's own nodes get the
 * taint.
 */
export const standInSettings = { namespace: 'kube-system', name: 'kabuki-stand-ins' } as const

export const standInSettingsMap = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: standInSettings,
  data: { taint: 'true' }
} as const

export const isStandIn = ({
  metadata
}: {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> }
}): boolean => metadata.labels?.[standInLabel] === 'true'

/**
 * Returns whether the name is reserved for kabuki's own nodes. In a cluster that others can join they have only such
 * names, so that no other kubelet can pass for one of them. Elsewhere they can have any name.
 */
export const isKabukiNodeName = (name: string): boolean => /^(m\d+-)?worker-\d+$/.test(name)

export const builtInOsImage = 'kabuki'

interface ReportedNode {
  readonly metadata: { readonly name?: string }
  readonly status?: { readonly nodeInfo?: { readonly osImage?: string } }
}

/** This trusts the Node's status, which a kubelet on another machine could forge. */
export const hasBuiltInKubelet = ({ metadata, status }: ReportedNode): boolean =>
  isKabukiNodeName(metadata.name ?? '') || status?.nodeInfo?.osImage === builtInOsImage
