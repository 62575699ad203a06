// Runs a Node program that writes TAP, and summarizes it: a line for each test file, and at the end the details of every failure.
// Failures come last because a truncated log keeps its end. The exit code is 0 if the run finished and all tests passed.
//
// A skipped test counts as a missing prerequisite, unless its reason is one of `byDesign`. Missing prerequisites are listed. In CI they
// also fail the run, except those that match the regular expression in KABUKI_MAY_SKIP.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const byDesign = /^only in test:long$|^not chosen$|^this host cannot |lacks the capability /
const { CI, KABUKI_MAY_SKIP } = process.env
const isRequired = reason => Boolean(CI) && !(KABUKI_MAY_SKIP && new RegExp(KABUKI_MAY_SKIP).test(reason))

const linesPerFailureMax = process.env.KABUKI_LONG ? 400 : 40
const failures = []
const missing = new Set()
const names = [] // The enclosing subtests, by depth.
let diagnosed // The failure whose diagnostics are being read.
let isFinished = false

const tests = spawn(process.execPath, process.argv.slice(2), { stdio: ['ignore', 'pipe', 'inherit'] })
const exited = once(tests, 'exit')
for await (const line of createInterface({ input: tests.stdout })) {
  if (line.startsWith('# { total: ')) isFinished = true
  const depth = (line.length - line.trimStart().length) >> 2
  const subtest = /^ *# Subtest: (.*)$/.exec(line)
  // tap still evaluates a skipped assertion, so its line can start with `not ok`.
  const [, skipped] = /^ *(?:not )?ok \d+ .*# SKIP ?(.*)$/.exec(line) ?? []
  const failure = skipped !== undefined ? null : /^ *not ok \d+ -? ?(.*?)( # time=.*)?$/.exec(line)
  if (skipped !== undefined && !byDesign.test(skipped)) missing.add(skipped)
  if (subtest !== null) {
    names.length = depth
    names[depth] = subtest[1]
  } else if (failure !== null) {
    const path = [...names.slice(0, depth), failure[1]].join(' > ')
    diagnosed = [path]
    // A parent fails with its subtest, and adds no information.
    if (!failures.some(([inner]) => inner.startsWith(`${path} > `))) failures.push(diagnosed)
  } else if (diagnosed !== undefined) {
    diagnosed.push(line)
    if (line.trim() === '...') diagnosed = undefined
  }
  const isOfTop = depth === 0 && !/^(# Subtest|TAP version|1\.\.|$)/.test(line) && diagnosed === undefined
  if (isOfTop || failure !== null || /^ +ok \d+ - dist\/test\//.test(line)) console.log(line)
}

const allowed = [...missing].filter(reason => !isRequired(reason))
if (allowed.length > 0) console.log(`\nSkipped for missing prerequisites:\n${allowed.map(reason => `- ${reason}`).join('\n')}`)
for (const reason of missing) if (isRequired(reason)) failures.push([`a prerequisite is missing: ${reason}`])
if (failures.length > 0)
  console.log(`\nWhat failed:\n\n${failures.map(lines => lines.slice(0, linesPerFailureMax).join('\n')).join('\n\n')}\n`)
const [code, signal] = await exited
if (code !== 0 && failures.length === 0) console.log(`The tests ended with ${signal ?? `exit code ${code}`}.`)
process.exitCode = isFinished && code === 0 && failures.length === 0 ? 0 : 1
