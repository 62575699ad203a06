// The ASN.1 types of certificates and certificate requests, and their DER encoding. They come from the @peculiar
// packages. The bundles load this folder on first use, so other modules must not use it at their top level.
// The exports are listed, so that the bundles leave out the other types.

export { Attributes, CertificationRequest, CertificationRequestInfo } from '@peculiar/asn1-csr'
export { RSAPublicKey } from '@peculiar/asn1-rsa'
export { OctetString } from '@peculiar/asn1-schema'
export {
  AlgorithmIdentifier,
  Attribute,
  AttributeTypeAndValue,
  AttributeValue,
  AuthorityKeyIdentifier,
  BasicConstraints,
  Certificate,
  ExtendedKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  id_ce_authorityKeyIdentifier,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_subjectAltName,
  id_ce_subjectKeyIdentifier,
  KeyUsage,
  Name,
  RelativeDistinguishedName,
  SubjectAlternativeName,
  SubjectKeyIdentifier,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Validity,
  Version
} from '@peculiar/asn1-x509'
export { attributeIds } from './attribute-ids.js'
export { decodeDer, encodeDer, tryDecodeDer } from './der.js'
export { findExtension } from './extensions.js'
export { requestedExtensions, requestInfoOf } from './requests.js'
