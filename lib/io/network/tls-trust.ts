// Converts `TlsTrust` settings into options for Node's TLS clients.

import type { RequestOptions } from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import type { TlsTrust } from '../sockets/index.js'

/**
 * The trusted certificate need not be a CA, because people who test a webhook often provide the server's own
 * certificate.
 */
export function tlsOptionsFor(
  trust: TlsTrust | undefined
): RequestOptions & { readonly allowPartialTrustChain?: boolean } {
  if (trust === undefined) return { rejectUnauthorized: false }
  const { serverName, caPem, client } = trust
  return {
    servername: isIP(serverName) === 0 ? serverName : '',
    ...(client !== undefined && { cert: client.certPem, key: client.keyPem }),
    ...(caPem === undefined ? { rejectUnauthorized: false } : verificationOptions(trust, caPem))
  }
}

const verificationOptions = ({ serverName, commonNames }: TlsTrust, caPem: string) => ({
  ...(caPem !== '' && { ca: caPem }),
  allowPartialTrustChain: true,
  // As in Go, the common name is never used as a fallback for the server name.
  checkServerIdentity: (_host: string, certificate: PeerCertificate) =>
    certificate.subjectaltname === undefined
      ? Object.assign(new Error('certificate relies on legacy Common Name field, use SANs instead'), {
          code: nameMismatchCode
        })
      : (checkServerIdentity(serverName, certificate) ?? checkCommonName(commonNames, certificate))
})

function checkCommonName(names: TlsTrust['commonNames'], { subject }: PeerCertificate): Error | undefined {
  const commonName = String(subject?.CN ?? '')
  if (names === undefined || names.includes(commonName)) return undefined
  return Object.assign(new Error(`certificate is for ${JSON.stringify(commonName)}, not ${names[0]}`), {
    code: nameMismatchCode
  })
}

const nameMismatchCode = 'ERR_TLS_CERT_ALTNAME_INVALID'
/** Matches OpenSSL's codes for an invalid certificate. All other codes are connection errors. */
const certificateErrorPattern = /^(?:ERR_TLS_CERT_|CERT_|UNABLE_TO_|DEPTH_ZERO_|SELF_SIGNED_|INVALID_(?:CA|PURPOSE))/

export const normalizeCertificateError = (error: NodeJS.ErrnoException): Error =>
  certificateErrorPattern.test(error.code ?? '')
    ? Object.assign(new Error(error.message), { code: 'untrusted' })
    : error
