// Defines the crypto port, for operations that are deliberately slow or need secure randomness: password hashes,
// signatures, ciphers and certificates.

import type { PortKind } from '../../runtime/actor/index.js'
import type { CipherProtocol } from './ciphers.js'
import type { JwsProtocol } from './jws.js'
import type { PasswordProtocol } from './passwords.js'
import type { X509Protocol } from './x509.js'

/** Traces and actor catalogs refer to the port as "secrets". */
export const cryptoPort: PortKind<CryptoProtocol> = { name: 'secrets' }

export interface CryptoProtocol extends PasswordProtocol, JwsProtocol, CipherProtocol, X509Protocol {}
