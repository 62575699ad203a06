// Modules: what runs seeds, from wherever this file runs: bundled or not as it is.

const isBundle = import.meta.url.includes('/bundle/')

/** By who plays. */
export const seedsUrlOf = (cast: 'cluster' | 'store'): string => new URL(`./${cast}-seed.js`, import.meta.url).href
export const seedPoolUrl = new URL(isBundle ? './seed-pool.js' : '../lib/runtime/threads/seed-pool.js', import.meta.url).href
