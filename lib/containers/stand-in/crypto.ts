// Gives a container's programs access to the crypto port, for certificates, tokens and signature checks.

import type { CryptoProtocol } from '../../io/crypto/index.js'
import { ask, type Ref } from '../../runtime/actor/index.js'
import type { ProgramContext } from '../images/index.js'

const timeoutMs = 5_000
const issueTimeoutMs = 60_000 // Generating a large RSA key takes seconds.

export const containerCrypto = (
  port: Ref<CryptoProtocol>,
  pod: ProgramContext['pod']
): Pick<ProgramContext, 'certificate' | 'inspectCertificate' | 'issue' | 'verifySignature' | 'token'> => ({
  *certificate(hosts = [pod.hostname, 'localhost', '127.0.0.1', ...(pod.ip === '' ? [] : [pod.ip])]) {
    const reply = yield* ask(port, timeoutMs, 'certificate', { hosts })
    return reply.ok ? reply.value : undefined
  },
  *issue(order) {
    const reply = yield* ask(port, issueTimeoutMs, 'issue', order)
    return reply.ok ? reply.value : reply.error.detail
  },
  *inspectCertificate(request) {
    const reply = yield* ask(port, timeoutMs, 'examine', request)
    return reply.ok ? reply.value : reply.error.detail
  },
  *token() {
    const reply = yield* ask(port, timeoutMs, 'token')
    return reply.ok ? reply.value : ''
  },
  *verifySignature(text, signature, keyPem) {
    const reply = yield* ask(port, timeoutMs, 'isSigned', { text, signature, keyPem })
    return reply.ok && reply.value
  }
})
