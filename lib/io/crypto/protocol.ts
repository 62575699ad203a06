// crypto: a port for what must cost time, and for what nobody may guess: hashes of passwords, signatures, ciphers, certificates.

import type { PortKind } from '../../runtime/actor/index.js'
import type { CipherProtocol } from './ciphers.js'
import type { JwsProtocol } from './jws.js'
import type { PasswordProtocol } from './passwords.js'
import type { X509Protocol } from './x509.js'

export const cryptoPort: PortKind<CryptoProtocol> = { name: 'secrets' } // Traces and rosters know it by this name.

export interface CryptoProtocol extends PasswordProtocol, JwsProtocol, CipherProtocol, X509Protocol {}
