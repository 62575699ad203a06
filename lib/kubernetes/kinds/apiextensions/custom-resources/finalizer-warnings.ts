// Warns about finalizer names that could conflict with those of other controllers. Custom resources may still use them
// (customresource/validator.go).

import { type ApiObject, field, qualifiedNameErrors } from '../../../object/index.js'

const standardFinalizers = ['foregroundDeletion', 'kubernetes', 'orphan']
const advice = 'to avoid accidental conflicts with other finalizer writers'

export function finalizerWarnings({ metadata }: ApiObject, old: ApiObject | undefined): readonly string[] {
  const added = (metadata.finalizers ?? []).filter(name => !old?.metadata.finalizers?.includes(name)).sort()
  return added.flatMap(name => {
    const messages = [...qualifiedNameErrors(name)]
    if (!name.includes('/') && !standardFinalizers.includes(name)) {
      messages.push(
        `prefer a domain-qualified finalizer name ${name.includes('.') ? 'including a path (/) ' : ''}${advice}`
      )
    }
    return messages.map(text => `metadata.finalizers: ${field.quote(name)}: ${text}`)
  })
}
