// Exports the crypto port, which provides hashes, signatures, ciphers and certificates.

export type { Cipher, SealOrder, SealPiece } from './ciphers.js'
export type { PublicKey, SignedOrder } from './jws.js'
export { hashesMax, tokenLength, tokenLetters } from './passwords.js'
export * from './protocol.js'
export { secretsPortOf } from './sim.js'
export type * from './x509.js'
