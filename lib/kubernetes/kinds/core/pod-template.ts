// Defines the PodTemplate kind, which stores a standalone pod template. No controller acts on it, here or upstream.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  column,
  type FieldError,
  formatLabelSelector,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { containerCells } from '../apps/workload-validation.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { WarningCollector } from '../warnings.js'
import { defaultPodTemplate } from './pod-defaults.js'
import type { PodTemplateSpec } from './pod-spec-interfaces.js'
import { checkPodTemplate } from './pod-validation.js'
import { warnOfTemplate } from './pod-warnings.js'

export interface PodTemplate extends ApiObject {
  template: PodTemplateSpec
}

const isChanged = (template: PodTemplate, old: PodTemplate): boolean => !semanticEqual(template.template, old.template)

export const podTemplateKind: Kind<PodTemplate> = defineKind<PodTemplate>({
  ...names.podTemplates,
  returnsDeletedObject: true,
  defaults: object => {
    object.template ??= { spec: { containers: [] } }
    defaultPodTemplate(object.template)
  },
  generationChanged: isChanged,
  validate: ({ template }, gates): readonly FieldError[] => {
    const validator = new FieldValidator('', gates)
    validator.within('template', template, checkPodTemplate)
    return validator.errors
  },
  warnings: (object, old) => {
    const warnings = new WarningCollector()
    if (old === undefined || isChanged(object, old)) warnings.within('template', object.template, warnOfTemplate)
    return warnings.messages
  },
  columns: [
    nameColumn,
    column('Containers', 'Names of each container in the template.'),
    column('Images', 'Images referenced by each container in the template.'),
    column('Pod Labels', 'The labels for the pod template.')
  ],
  cells: ({ metadata, template }) => [
    metadata.name ?? '',
    ...containerCells(template),
    formatLabelSelector({ matchLabels: template.metadata?.labels ?? {} })
  ]
})
