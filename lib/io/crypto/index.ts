// Exports the crypto port, which provides hashes, signatures, ciphers and certificates.

export type { Cipher, CipherInput, CipherRequest } from './ciphers.js'
export type { JwkVerifyRequest, PublicKey } from './jws.js'
export { concurrentHashesMax, tokenAlphabet, tokenLength } from './passwords.js'
export * from './protocol.js'
export { createSimulatedCryptoPort } from './sim.js'
export type * from './x509.js'
