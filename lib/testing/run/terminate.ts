// Names a method of `Program` that is not part of the public API. It has its own file so that `Program` still loads
// only at first use.

export const terminate = Symbol('terminate')
