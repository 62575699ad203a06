// Gives a container's programs access to the crypto port, for certificates, tokens and signature checks.

import type { CryptoProtocol } from '../../io/crypto/index.js'
import { ask, type Ref } from '../../runtime/actor/index.js'
import type { Process } from '../images/index.js'

const timeoutMs = 5_000
const issueTimeoutMs = 60_000 // Generating a large RSA key takes seconds.

export const containerSecrets = (
  secrets: Ref<CryptoProtocol>,
  pod: Process['pod']
): Pick<Process, 'certificate' | 'examine' | 'issue' | 'isSigned' | 'token'> => ({
  *certificate(hosts = [pod.hostname, 'localhost', '127.0.0.1', ...(pod.ip === '' ? [] : [pod.ip])]) {
    const made = yield* ask(secrets, timeoutMs, 'certificate', { hosts })
    return made.ok ? made.value : undefined
  },
  *issue(order) {
    const made = yield* ask(secrets, issueTimeoutMs, 'issue', order)
    return made.ok ? made.value : made.error.detail
  },
  *examine(of) {
    const found = yield* ask(secrets, timeoutMs, 'examine', of)
    return found.ok ? found.value : found.error.detail
  },
  *token() {
    const made = yield* ask(secrets, timeoutMs, 'token')
    return made.ok ? made.value : ''
  },
  *isSigned(text, signature, keyPem) {
    const answer = yield* ask(secrets, timeoutMs, 'isSigned', { text, signature, keyPem })
    return answer.ok && answer.value
  }
})
