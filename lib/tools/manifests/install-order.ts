// Orders manifests as `helm install` does (https://helm.sh/docs/topics/charts_hooks/). Objects other than hooks keep
// their order, which is the one that `kubectl apply` uses, and the one in which both renderers print them.

import { getOwn } from '../../runtime/std/index.js'

interface Annotated {
  readonly object: {
    readonly kind: string
    readonly metadata: { readonly name?: string; readonly annotations?: Readonly<Record<string, string>> }
  }
}

const annotationList = ({ object }: Annotated, name: string): string[] =>
  String(getOwn(object.metadata.annotations ?? {}, name) ?? '')
    .toLowerCase()
    .match(/[^\s,]+/g) ?? []

const hookPhasesOf = (manifest: Annotated): string[] =>
  annotationList(manifest, 'helm.sh/hook').filter(phase => /^(pre|post)-install$/.test(phase))

/** `helm template` also prints a chart's tests, and its hooks for upgrades and deletion. */
export function isInstalled(manifest: Annotated): boolean {
  const phases = annotationList(manifest, 'helm.sh/hook')
  return phases.length === 0 || phases.some(phase => phase.endsWith('-install'))
}

export const hasDeletePolicy = (manifest: Annotated, policy: string): boolean =>
  annotationList(manifest, 'helm.sh/hook-delete-policy').includes(policy)

/** Whether the object is a hook that has ended, or is gone, once the installation is complete. */
export const isTransientHook = (manifest: Annotated): boolean =>
  hookPhasesOf(manifest).length > 0 &&
  (['Job', 'Pod'].includes(manifest.object.kind) || hasDeletePolicy(manifest, 'hook-succeeded'))

function hooksOf<M extends Annotated>(manifests: readonly M[], phase: 'pre-install' | 'post-install'): M[] {
  const weightOf = (manifest: M): number => Number(annotationList(manifest, 'helm.sh/hook-weight')[0]) || 0
  const nameOf = ({ object }: M): string => object.metadata.name ?? ''
  return manifests
    .filter(manifest => hookPhasesOf(manifest).includes(phase))
    .sort((a, b) => weightOf(a) - weightOf(b) || Number(nameOf(a) > nameOf(b)) - Number(nameOf(a) < nameOf(b)))
}

/** Returns the stages of an installation. Namespaces and CRDs come first, because any other object may need them. */
export function inInstallOrder<M extends Annotated>(
  manifests: readonly M[]
): [first: M[], preInstall: M[], main: M[], postInstall: M[]] {
  const isFirst = ({ object }: M): boolean => object.kind === 'Namespace' || object.kind === 'CustomResourceDefinition'
  const others = manifests.filter(manifest => !isFirst(manifest))
  const main = others.filter(manifest => hookPhasesOf(manifest).length === 0)
  return [manifests.filter(isFirst), hooksOf(others, 'pre-install'), main, hooksOf(others, 'post-install')]
}
