// Reads a list page by page. A whole collection can exceed the maximum size of a message or of a JavaScript string.

import type { Flow } from '../../runtime/actor/index.js'
import type { ApiList, ApiObject } from '../object/index.js'
import { ok, type Result } from './result.js'

/** The same page size as client-go's pager. */
export const pageItems = 500

interface Paging {
  readonly limit: number
  readonly continue: string | undefined
}

/** Calls `read` for each page, and hands its items to `take`. It stops at the first error. */
export function* forEachPage<T extends ApiObject>(
  read: (paging: Paging) => Flow<Result<ApiList<T>>>,
  take?: (items: readonly T[]) => void
): Flow<Result<undefined>> {
  for (let next: string | undefined; ; ) {
    const page = yield* read({ limit: pageItems, continue: next })
    if (!page.ok) return page
    take?.(page.value.items)
    next = page.value.metadata.continue
    if (!next) return ok(undefined)
  }
}
