// Defines the DeviceTaintRule kind, which taints the selected devices as if their driver had published the taint.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1123LabelErrors,
  formatTime,
  nameColumn
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import {
  defineKind,
  keepSpecAndMetadata,
  specAndMetadataFields,
  specChanged,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkTaint, type DeviceTaint } from './device-feature-validation.js'
import { checkDriver } from './format-validation.js'
import { checkPoolName } from './pool-name.js'

export interface DeviceTaintRule extends ApiObject {
  /** With no selector, the rule taints no device. With an empty one, it taints all. */
  spec: { deviceSelector?: { device?: string; driver?: string; pool?: string }; taint: DeviceTaint }
  status?: { conditions?: Condition[] }
}

const conditionsMax = 8

export const deviceTaintRuleKind: Kind<DeviceTaintRule> = defineKind<DeviceTaintRule>({
  ...names.deviceTaintRules,
  gate: 'DRADeviceTaintRules',
  subresources: [statusSubresource('DeviceTaintRule')],
  allowUnconditionalUpdate: false,
  defaults: rule => {
    rule.spec ??= { taint: {} }
    rule.spec.taint ??= {}
  },
  // `timeAdded` is reset when the effect changes, because toleration periods count from that moment.
  defaultTimestamps: ({ spec: { taint } }, nowMs, old) => {
    const hasNewEffect =
      old !== undefined && old.spec.taint.effect !== taint.effect && old.spec.taint.timeAdded === taint.timeAdded
    if (hasNewEffect || taint.timeAdded === undefined) taint.timeAdded = formatTime(nowMs)
  },
  generationChanged: specChanged,
  validate: ({ spec }, gates) => {
    const validator = new FieldValidator('spec', gates)
    validator.within('deviceSelector', spec.deviceSelector, (_validator, { driver, pool, device }) => {
      if (driver !== undefined) checkDriver(validator, 'driver', driver)
      if (pool !== undefined) checkPoolName(validator, 'pool', pool)
      if (device !== undefined) validator.match('device', device, dns1123LabelErrors)
    })
    validator.within('taint', spec.taint, checkTaint)
    return validator.errors
  },
  prepareForStatusUpdate: keepSpecAndMetadata,
  statusResetFields: specAndMetadataFields,
  validateStatusUpdate: ({ status: { conditions = [] } = {} }, _old, gates) => {
    const validator = new FieldValidator('status', gates)
    checkConditions(validator, conditions)
    if (conditions.length > conditionsMax) validator.tooMany('conditions', conditions.length, conditionsMax)
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Key', 'The key of the taint.'),
    column('Value', 'The value of the taint.'),
    column('Effect', 'What happens to claims that do not tolerate it.'),
    column('TimeAdded', 'How long it has had that effect.'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => {
    const { key = '', value = '', effect = '', timeAdded = '' } = spec.taint
    return [
      metadata.name ?? '',
      key,
      value,
      effect,
      timeAdded && age(timeAdded, nowMs),
      age(metadata.creationTimestamp, nowMs)
    ]
  }
})
