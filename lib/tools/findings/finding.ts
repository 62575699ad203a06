// A problem in the user's software that a run has shown.

import { sha256 } from '../../runtime/std/index.js'

export interface PodChain {
  /** The pod, as `NAMESPACE/NAME`. */
  readonly pod: string
  /** The sentences that `kabuki why` prints for it, each cause before its effects. */
  readonly steps: readonly string[]
}

export interface Finding {
  /** This is the same in every run that shows the problem, and differs for each object that has it. */
  readonly id: string
  /** What happened. */
  readonly title: string
  readonly evidence: readonly string[]
  /** A command that repeats it. A run that no command line started has none. */
  readonly replay?: string
  /** The object that has the problem, such as `deployment/web`. */
  readonly object?: string
  /** The recorded causes of what happened to the first of the object's pods that was deleted or became unready. */
  readonly lostPod?: PodChain
  /** Findings with the same cause are listed together. */
  readonly cause?: string
  /** Only an ordinary finding has this sentence about its kind. A short report prints it instead of the details. */
  readonly summary?: string
  /** A command that opens the playground at the moment of the problem. */
  readonly watch?: string
  /** A change that was tried, and what it did. It is offered only if it helped and did no harm. */
  readonly patch?: { readonly description: string; readonly result: string; readonly isOffered: boolean }
}

const partLengthMax = 80
const hashLength = 6
const evidenceMax = 12

/**
 * Joins the parts to an id that needs no quotes in a shell or an accept file. A hash stands for the end of a long part.
 */
export const findingId = (...parts: readonly string[]): string =>
  parts
    .map(
      part =>
        part
          .replaceAll('!=', ' not ')
          .match(/[\p{L}\p{N}_./:=%-]+/gu)
          ?.join('-')
          .replaceAll(':-', ':') ?? ''
    )
    .map(part =>
      part.length > partLengthMax
        ? `${[...part].slice(0, partLengthMax / 2).join('')}-${sha256(part).toHex().slice(0, hashLength)}`
        : part
    )
    .join(':')

/** Keeps the first finding of each id, with the evidence of the later ones too. */
export function mergeFindings(findings: readonly Finding[]): Finding[] {
  const byId = new Map<string, Finding>()
  for (const finding of findings) {
    const first = byId.get(finding.id) ?? finding
    byId.set(finding.id, {
      ...first,
      evidence: [...new Set([...first.evidence, ...finding.evidence])].slice(0, evidenceMax)
    })
  }
  return [...byId.values()]
}

export function groupByCause(findings: readonly Finding[]): (readonly [Finding, ...Finding[]])[] {
  const groups = Map.groupBy(findings, finding => finding.cause ?? finding.id)
  return [...groups.values()] as [Finding, ...Finding[]][]
}

/** Returns one finding for each guarantee that a checker found violated. */
export const violationFindings = (
  violations: readonly { readonly guarantee: string; readonly excerpt: string }[],
  replay: string
): Finding[] =>
  mergeFindings(
    violations.map(({ guarantee, excerpt }) => ({
      id: findingId('violated', guarantee),
      title: `violated: ${guarantee}`,
      evidence: [excerpt],
      replay
    }))
  )
