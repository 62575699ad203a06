// Separates a kubelet's own words from what it quotes. As upstream does, it reports the output of probes and hooks, and
// errors of the runtime that repeat a command with its variables expanded.
//
// Text is public only if all of it is a sentence that a kubelet composes from the pod's spec. Anything else is private.

import type { Conceal } from './private-text.js'

const address = String.raw`[\d.a-f:[\]]+`
const duration = String.raw`[\d.hms]+`
const name = String.raw`[\w.-]+`
const dialError = `dial tcp ${address}: (?:connect: connection refused|i/o timeout|E[A-Z]+)`
const timeoutError = String.raw`context deadline exceeded(?: \(Client\.Timeout exceeded while awaiting headers\))?`

const ownSentences = [
  String.raw`HTTP probe failed with statuscode: \d+`,
  dialError,
  String.raw`Get "https?://${address}/[\w./-]*": (?:${dialError}|${timeoutError}|EOF)`,
  `timeout: failed to connect service "${address}" within ${duration}: context deadline exceeded`,
  `timeout: health rpc did not complete within ${duration}`,
  String.raw`service unhealthy \(responded with "[A-Z_]+"\)`,
  String.raw`strconv\.Atoi: parsing "${name}": invalid syntax`,
  `(?:timed out after ${duration}: )?a fault of \`kabuki chaos\` is in force`,
  'the program does not listen',
  String.raw`annotation kabuki\.dev/[\w-]+ has it fail`,
  '(?:PostStart|PreStop)Hook failed',
  'ErrImagePull|ImagePullBackOff|ErrImageNeverPull|InvalidImageName',
  `(?:secret|configmap) "${name}" not found(?:: if a program that is simulated here should have made it, run: kubectl create [\\w. -]+)?`,
  `couldn't find key ${name} in (?:Secret|ConfigMap) ${name}/${name}`,
  String.raw`container(?:'s runAsUser breaks non-root policy| has runAsNonRoot and image (?:will run as root|has non-numeric user \(${name}\), cannot verify user is non-root)) \(pod: "${name}\(${name}\)", container: ${name}\)`,
  String.raw`The container could not be located when the pod was deleted\. +The container used to be Running`,
  'The container is removed because RestartAllContainers in place'
]
const ownSentencePattern = new RegExp(`^(?:${ownSentences.join('|')})?$`)

/** These endings say why a program did not start, whatever its name was. */
const systemErrorPattern =
  /: (?:executable file not found in \$PATH|no such file or directory|permission denied|(?:is|not) a directory|exec format error)$/

/** The Events that quote something, by their reason. Each pattern matches the words before the quote. */
const introductions = new Map([
  ['Unhealthy', /^\w+ probe (?:failed|errored(?: and resulted in unknown state)?): /],
  ['ProbeWarning', /^\w+ probe warning: /],
  ['Failed', /^Error: |^Failed to pull image .*/s],
  ['FailedPostStartHook', /^/],
  ['FailedPreStopHook', /^/]
])
const aggregationPattern = /^\(combined from similar events\): /

export const quotingEventReasons: readonly string[] = [...introductions.keys()]

/** Conceals the result of a probe or hook, a termination message, or an error of the runtime. */
export function concealOutput(text: string, conceal: Conceal): string {
  if (ownSentencePattern.test(text)) return text
  const [ending = ''] = systemErrorPattern.exec(text) ?? []
  return conceal(text.slice(0, text.length - ending.length)) + ending
}

export function concealEventMessage(reason: string, message: string, conceal: Conceal): string {
  const introduction = introductions.get(reason)
  if (introduction === undefined) return message
  const [aggregation = ''] = aggregationPattern.exec(message) ?? []
  const [words = ''] = introduction.exec(message.slice(aggregation.length)) ?? []
  const head = aggregation + words
  return head + concealOutput(message.slice(head.length), conceal)
}
