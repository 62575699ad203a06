// crypto: the port for hashes, signatures, ciphers and certificates.

export {
  type CertificateFacts,
  type CertificateName,
  type CertificateOrder,
  type CertificateSubject,
  type Cipher,
  type CryptoProtocol,
  cryptoPort,
  type ExaminedCertificate,
  hashesMax,
  type IssuedCertificate,
  type IssueOrder,
  type PublicKey,
  type SealPiece,
  type SignedOrder,
  type SubjectPart,
  tokenLength,
  tokenLetters
} from './protocol.js'
export { secretsPortOf } from './sim.js'
