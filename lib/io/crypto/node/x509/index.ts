// Exports the functions that parse, verify and issue X.509 certificates and certificate requests.

export {
  type CertificateAndKey,
  createStubCsr,
  isForged,
  type LeafSubject,
  makeAuthority,
  makeLeaf,
  selfSigned,
  signCsr
} from './generate-keys-and-certificates.js'
export { examineCertificate, issueCertificate, withKey } from './issuing.js'
