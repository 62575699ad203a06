// Defines the canned results (`ExecAnswer`) that a test or an annotation can configure for commands in pods, and
// selects the one that matches a command.

import { isMap } from '../object/index.js'

/**
 * A canned result that a command in a pod returns instead of running. With no fields, every command succeeds and prints
 * nothing.
 */
export interface ExecAnswer {
  /** Matches command lines that contain this text, with arguments joined by spaces. Default: every command. */
  readonly command?: string
  /** Default: every container. */
  readonly container?: string
  readonly stdout?: string
  readonly stderr?: string
  /** Default: 0. */
  readonly exitCode?: number
}

/** The annotation, on a pod or one of its owners, that holds a YAML list of canned results. */
export const execAnswersAnnotation = 'kabuki.dev/exec-answers'

/**
 * The ConfigMap that holds the canned results for all pods. Because it is an API object, every API server sees it, it
 * survives their restarts, and a cluster reset reverts it.
 */
export const execAnswersConfigMap = { namespace: 'kube-system', name: 'exec-answers', key: 'answers' } as const

const textFields = ['command', 'container', 'stdout', 'stderr']
const exitCodeMax = 255

/** Throws an Error that describes the problem if the value is invalid. */
export function validateExecAnswers(value: unknown): readonly ExecAnswer[] {
  if (!Array.isArray(value)) throw new Error('it must be a list, such as [{ command: "ctl status", stdout: "ok" }]')
  for (const [index, answer] of value.entries()) {
    const error = isMap(answer) ? Object.entries(answer).map(validateField).find(Boolean) : 'it must be an object'
    if (error !== undefined) throw new Error(`answer ${index + 1}: ${error}`)
  }
  return value
}

function validateField([name, value]: [string, unknown]): string | undefined {
  if (value === undefined) return undefined
  if (textFields.includes(name))
    return typeof value === 'string' ? undefined : `${name} must be a string: put it in quotes`
  if (name !== 'exitCode')
    return `unknown field ${JSON.stringify(name)}: the fields are ${textFields.join(', ')} and exitCode`
  const isCode = typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= exitCodeMax
  return isCode ? undefined : `exitCode must be a whole number from 0 to ${exitCodeMax}`
}

/** Returns the first canned result that matches the command and the container. */
export function findExecAnswer(
  answers: readonly ExecAnswer[],
  argv: readonly string[],
  container: string
): ExecAnswer | undefined {
  const line = argv.join(' ')
  return answers.find(answer => line.includes(answer.command ?? '') && (answer.container ?? container) === container)
}
