// Defines the VolumeAttachment kind, which requests that a volume be attached to a node and records the result.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  dns1123SubdomainFaults,
  type FieldError,
  nameColumn
} from '../../object/index.js'
import type { PersistentVolumeSpec } from '../core/persistent-volume.js'
import { checkInlineVolumeSpec } from '../core/persistent-volume-rules.js'
import { checkDriverName } from '../core/pod-rules/volume-sources.js'
import { defineKind, keepAllBeside, nothingButStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkRange, immutable, int32Max } from '../validation.js'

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
  answersDeleted: true,
  allowUnconditionalUpdate: false,
  subresources: [statusSubresource('VolumeAttachment')],
  statusResets: nothingButStatus,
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
  prepareForStatusUpdate: keepAllBeside,
  validate: validateAttachment,
  validateNew: ({ spec }, gates) => {
    if (gates?.has('AttachmentNamesCheckedOnUpdate')) return []
    const faults = new Faults('spec')
    if (spec.attacher) checkDriverName(faults, 'attacher', spec.attacher)
    checkVolumeName(faults, spec)
    return faults.errors
  },
  validateUpdate: (attachment, old) => immutable('spec', attachment.spec, old.spec),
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
  const faults = new Faults('spec', gates)
  const checksNames = faults.gates.has('AttachmentNamesCheckedOnUpdate')
  if (checksNames || !spec.attacher) checkDriverName(faults, 'attacher', spec.attacher)
  checkSource(faults, spec.source ?? {})
  faults.match('nodeName', spec.nodeName ?? '', dns1123SubdomainFaults)
  if (checksNames) checkVolumeName(faults, spec)
  faults.leave()
  faults.enter('status')
  let bytes = 0
  for (const [key, value] of Object.entries(status?.attachmentMetadata ?? {})) bytes += byteLength(key) + byteLength(value)
  if (bytes > metadataBytesMax) faults.tooLong('attachmentMetadata', metadataBytesMax)
  faults.within('attachError', status?.attachError, checkError)
  faults.within('detachError', status?.detachError, checkError)
  return faults.errors
}

function checkVolumeName(faults: Faults, { source: { persistentVolumeName: name } = {} }: VolumeAttachmentSpec): void {
  if (name !== undefined) faults.match('source.persistentVolumeName', name, dns1123SubdomainFaults)
}

function checkSource(
  faults: Faults,
  { inlineVolumeSpec: inline, persistentVolumeName: name }: NonNullable<VolumeAttachmentSpec['source']>
): void {
  const detail = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName'
  if (inline === undefined && name === undefined) faults.required('source', detail)
  else if (inline !== undefined && name !== undefined) faults.forbidden('source', detail)
  else if (name === '') faults.required('source.persistentVolumeName', 'must specify non empty persistentVolumeName')
  faults.within('source.inlineVolumeSpec', name === undefined ? inline : undefined, checkInlineVolumeSpec)
}

function checkError(faults: Faults, { message = '', errorCode = 0 }: VolumeError): void {
  const shownMax = faults.gates.has('AttachErrorLimitMessage') ? messageBytesMax : metadataBytesMax
  if (byteLength(message) > messageBytesMax) faults.tooLong('message', shownMax)
  checkRange(faults, 'errorCode', errorCode, 0, int32Max)
}
