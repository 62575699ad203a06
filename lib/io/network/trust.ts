// Trust: whom a port of this process believes over TLS, in the words of Node's clients.

import type { RequestOptions } from 'node:https'
import { isIP } from 'node:net'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import type { Trust } from '../sockets/index.js'

/** A certificate may vouch for itself: who tests a webhook often gives its own, without an authority. */
export function trusting(trust: Trust | undefined): RequestOptions & { readonly allowPartialTrustChain?: boolean } {
  if (trust === undefined) return { rejectUnauthorized: false }
  const { serverName, caPem, client } = trust
  return {
    servername: isIP(serverName) === 0 ? serverName : '',
    ...(client !== undefined && { cert: client.certPem, key: client.keyPem }),
    ...(caPem === undefined ? { rejectUnauthorized: false } : checking(trust, caPem))
  }
}

const checking = ({ serverName, commonNames }: Trust, caPem: string) => ({
  ...(caPem !== '' && { ca: caPem }),
  allowPartialTrustChain: true,
  // As Go: the common name never stands in for the server's name.
  checkServerIdentity: (_host: string, certificate: PeerCertificate) =>
    certificate.subjectaltname === undefined
      ? Object.assign(new Error('certificate relies on legacy Common Name field, use SANs instead'), { code: nameFault })
      : (checkServerIdentity(serverName, certificate) ?? checkCommonName(commonNames, certificate))
})

function checkCommonName(names: Trust['commonNames'], { subject }: PeerCertificate): Error | undefined {
  const shown = String(subject?.CN ?? '')
  if (names === undefined || names.includes(shown)) return undefined
  return Object.assign(new Error(`certificate is for ${JSON.stringify(shown)}, not ${names[0]}`), { code: nameFault })
}

const nameFault = 'ERR_TLS_CERT_ALTNAME_INVALID'
/** Codes of OpenSSL for a certificate that is not good; all others are of the connection. */
const distrust = /^(?:ERR_TLS_CERT_|CERT_|UNABLE_TO_|DEPTH_ZERO_|SELF_SIGNED_|INVALID_(?:CA|PURPOSE))/

export const distrustOf = (error: NodeJS.ErrnoException): Error =>
  distrust.test(error.code ?? '') ? Object.assign(new Error(error.message), { code: 'untrusted' }) : error
