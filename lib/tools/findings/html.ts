// Renders a verdict and its findings for the top of a page, which supplies the styles. All text is escaped.

import { escapeHtml, formatCount } from '../../runtime/std/index.js'
import { type Finding, groupByCause, type PodChain } from './finding.js'
import { patchText } from './text.js'
import type { Judgement } from './verdict.js'

export const verdictWords = { passed: 'Passed', failed: 'Failed', error: 'No verdict' } as const

function chainHtml(chain: PodChain | undefined): string {
  if (chain === undefined) return ''
  const steps = chain.steps.map(step => `<li>${escapeHtml(step)}</li>`)
  return `<details><summary>What happened to pod ${escapeHtml(chain.pod)}</summary><ol>${steps.join('')}</ol></details>`
}

function causeHtml(findings: readonly [Finding, ...Finding[]]): string {
  const [{ title, replay, watch, patch }] = findings
  const rows = findings.map(
    ({ id, evidence, lostPod }) =>
      `<tr><td><code>${escapeHtml(id)}</code></td><td>${escapeHtml(evidence.join('; '))}${chainHtml(lostPod)}</td></tr>`
  )
  const command = (label: string, text?: string): string =>
    text === undefined ? '' : `<p>${label}: <code>${escapeHtml(text)}</code></p>`
  const advice =
    patch === undefined
      ? ''
      : `<p><b>${patch.isOffered ? 'Patch' : 'No patch'}:</b> ${escapeHtml(patchText(patch))}</p>`
  const commands = command('Repeat it', replay) + command('Watch it', watch)
  return `<article class="finding"><h3>${escapeHtml(title)}</h3><table>${rows.join('')}</table>${advice}${commands}</article>`
}

/** `remarks` follow the verdict, such as the reasons why the run, or a part of it, has none. */
export function findingsHtml({ result, findings, accepted }: Judgement, remarks: readonly string[]): string {
  const list = (all: readonly Finding[]): string => groupByCause(all).map(causeHtml).join('\n')
  const count = findings.length === 0 ? '' : `: ${formatCount(findings.length, 'finding')}`
  return `<p class="verdict result-${result}"><b>${verdictWords[result]}${count}</b>\n${escapeHtml(remarks.join('\n'))}</p>
${list(findings)}
${accepted.length === 0 ? '' : `<details><summary>${accepted.length} accepted</summary>${list(accepted)}</details>`}`
}
