// Removes the fields of an object whose value is undefined, so that spreading it overrides nothing with them.

type DefinedFields<T> = { [Name in keyof T]?: Exclude<T[Name], undefined> }

export const definedFieldsOf = <T extends object>(fields: T): DefinedFields<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as DefinedFields<T>
