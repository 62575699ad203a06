// Defines the VolumeAttachment kind, which requests that a volume be attached to a node and records the result.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  dns1123SubdomainErrors,
  type FieldError,
  nameColumn
} from '../../object/index.js'
import type { PersistentVolumeSpec } from '../core/persistent-volume.js'
import { checkInlineVolumeSpec } from '../core/persistent-volume-validation.js'
import { checkDriverName } from '../core/pod-spec-validation/rare-volume-sources.js'
import { defineKind, keepSpecAndMetadata, specAndMetadataFields, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkRange, int32Max, validateImmutable } from '../validation.js'

export interface VolumeAttachment extends ApiObject {
  spec: VolumeAttachmentSpec
  status?: VolumeAttachmentStatus
}

export interface VolumeAttachmentSpec {
  attacher?: string
  nodeName?: string
  source?: { inlineVolumeSpec?: PersistentVolumeSpec; persistentVolumeName?: string }
}

export interface VolumeAttachmentStatus {
  attached: boolean
  attachError?: VolumeError
  attachmentMetadata?: Record<string, string>
  detachError?: VolumeError
}

interface VolumeError {
  errorCode?: number
  message?: string
  time?: string
}

export const volumeAttachmentKind: Kind<VolumeAttachment> = defineKind<VolumeAttachment>({
  ...names.volumeAttachments,
  returnsDeletedObject: true,
  allowUnconditionalUpdate: false,
  subresources: [statusSubresource('VolumeAttachment')],
  statusResetFields: specAndMetadataFields,
  defaults: attachment => {
    attachment.spec ??= {}
    attachment.spec.source ??= {}
    attachment.status ??= { attached: false }
    attachment.status.attached ??= false
  },
  prepareForCreate: attachment => {
    attachment.status = { attached: false }
  },
  prepareForUpdate: (attachment, old) => {
    attachment.status = old.status ?? { attached: false }
  },
  prepareForStatusUpdate: keepSpecAndMetadata,
  validate: validateAttachment,
  validateNew: ({ spec }, gates) => {
    if (gates?.has('AttachmentNamesCheckedOnUpdate')) return []
    const validator = new FieldValidator('spec')
    if (spec.attacher) checkDriverName(validator, 'attacher', spec.attacher)
    checkVolumeName(validator, spec)
    return validator.errors
  },
  validateUpdate: (attachment, old) => validateImmutable('spec', attachment.spec, old.spec),
  validateStatusUpdate: (attachment, _old, gates) => validateAttachment(attachment, gates),
  columns: [
    nameColumn,
    { ...column('Attacher', 'The CSI driver that attaches the volume.'), format: 'name' },
    column('PV', 'The PersistentVolume.'),
    column('Node', 'The node it is attached to.'),
    column('Attached', 'Whether it is.', 'boolean'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.attacher ?? '',
    spec.source?.persistentVolumeName ?? '',
    spec.nodeName ?? '',
    status?.attached ?? false,
    age(metadata.creationTimestamp, nowMs)
  ]
})

const metadataBytesMax = 256 * 1024
const messageBytesMax = 1024

function validateAttachment({ spec, status }: VolumeAttachment, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const checksNames = validator.gates.has('AttachmentNamesCheckedOnUpdate')
  if (checksNames || !spec.attacher) checkDriverName(validator, 'attacher', spec.attacher)
  checkSource(validator, spec.source ?? {})
  validator.match('nodeName', spec.nodeName ?? '', dns1123SubdomainErrors)
  if (checksNames) checkVolumeName(validator, spec)
  validator.leave()
  validator.enter('status')
  let bytes = 0
  for (const [key, value] of Object.entries(status?.attachmentMetadata ?? {}))
    bytes += byteLength(key) + byteLength(value)
  if (bytes > metadataBytesMax) validator.tooLong('attachmentMetadata', metadataBytesMax)
  validator.within('attachError', status?.attachError, checkError)
  validator.within('detachError', status?.detachError, checkError)
  return validator.errors
}

function checkVolumeName(
  validator: FieldValidator,
  { source: { persistentVolumeName: name } = {} }: VolumeAttachmentSpec
): void {
  if (name !== undefined) validator.match('source.persistentVolumeName', name, dns1123SubdomainErrors)
}

function checkSource(
  validator: FieldValidator,
  { inlineVolumeSpec: inline, persistentVolumeName: name }: NonNullable<VolumeAttachmentSpec['source']>
): void {
  const detail = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName'
  if (inline === undefined && name === undefined) validator.required('source', detail)
  else if (inline !== undefined && name !== undefined) validator.forbidden('source', detail)
  else if (name === '') validator.required('source.persistentVolumeName', 'must specify non empty persistentVolumeName')
  validator.within('source.inlineVolumeSpec', name === undefined ? inline : undefined, checkInlineVolumeSpec)
}

function checkError(validator: FieldValidator, { message = '', errorCode = 0 }: VolumeError): void {
  const reportedMax = validator.gates.has('AttachErrorLimitMessage') ? messageBytesMax : metadataBytesMax
  if (byteLength(message) > messageBytesMax) validator.tooLong('message', reportedMax)
  checkRange(validator, 'errorCode', errorCode, 0, int32Max)
}
