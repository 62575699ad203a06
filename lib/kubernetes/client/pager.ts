// Reads a list page by page. A whole collection can exceed the maximum size of a message or of a JavaScript string.

import type { Flow } from '../../runtime/actor/index.js'
import type { ApiList, ApiObject } from '../object/index.js'
import { type ApiResult, ok } from './result.js'

/** The same page size as client-go's pager. */
export const pageSize = 500

interface Paging {
  readonly limit: number
  readonly continue: string | undefined
}

/** Calls `readPage` for each page, and hands its items to `onItems`. It stops at the first error. */
export function* forEachPage<T extends ApiObject>(
  readPage: (paging: Paging) => Flow<ApiResult<ApiList<T>>>,
  onItems?: (items: readonly T[]) => void
): Flow<ApiResult<undefined>> {
  for (let continueToken: string | undefined; ;) {
    const page = yield* readPage({ limit: pageSize, continue: continueToken })
    if (!page.ok) return page
    onItems?.(page.value.items)
    continueToken = page.value.metadata.continue
    if (!continueToken) return ok(undefined)
  }
}
