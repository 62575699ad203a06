// Modules: where the modules that run seeds are, and what they read, whether this file runs in a bundle or as it was compiled.

const isBundle = import.meta.url.includes('/bundle/')

export const seedsUrlOf = (cast: 'cluster' | 'store'): string => new URL(`./${cast}-seed.js`, import.meta.url).href
export const seedPoolUrl = new URL(isBundle ? './seed-pool.js' : '../../runtime/threads/seed-pool.js', import.meta.url).href
export const schemasUrl = new URL(isBundle ? '../resources/schemas.json' : '../../../resources/schemas.json', import.meta.url)
