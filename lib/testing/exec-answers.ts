// Stores a test's canned responses to commands in pods, in a ConfigMap that the API servers read.

import { checkedAnswers, clusterAnswers, type ExecAnswer } from '../kubernetes/exec/index.js'
import { formatYaml } from '../kubernetes/yaml/index.js'
import type { Client } from './client.js'

export async function storeAnswers(client: Client, answers: readonly ExecAnswer[]): Promise<void> {
  try {
    checkedAnswers(answers)
  } catch (error) {
    throw new Error(`answerExec: ${(error as Error).message}`)
  }
  const { key, ...metadata } = clusterAnswers
  await client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { [key]: formatYaml(answers) } })
}
