// Stores a test's canned responses to commands in pods, in a ConfigMap that the API servers read.

import { type ExecAnswer, execAnswersConfigMap, validateExecAnswers } from '../kubernetes/exec/index.js'
import { formatYaml } from '../kubernetes/yaml/index.js'
import type { Client } from './client.js'

export async function storeExecResponses(client: Client, responses: readonly ExecAnswer[]): Promise<void> {
  try {
    validateExecAnswers(responses)
  } catch (error) {
    throw new Error(`answerExec: ${(error as Error).message}`)
  }
  const { key, ...metadata } = execAnswersConfigMap
  await client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { [key]: formatYaml(responses) } })
}
