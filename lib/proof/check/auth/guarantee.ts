// The store's guarantees about users, roles and permissions, each stated as one sentence.

export const authGuarantees = {
  authWrite: 'a write succeeds only if its caller has permission when it takes effect',
  authRead: 'a linearizable read returns only keys that its caller may read when it takes effect',
  authStaleRead: 'a serializable read returns only keys that its caller was allowed to read at some earlier time',
  authAllowed: 'a caller that has permission throughout a request is not denied',
  authNobody: 'anonymous requests are rejected while auth is on, and all requests are allowed while it is off',
  authToken: 'a token stops working once its user’s password changes, the user is deleted, or auth is turned off',
  authTokenEverywhere: 'a token works on every running member when there are no faults',
  authLogin: 'only the correct password yields a token',
  authRightPassword: 'the correct password is never rejected',
  authAdministration: 'only root can change users and roles, and other users can read only their own user and roles',
  authReason: 'a request about users or roles is rejected only for a reason that is true',
  authRevision: 'the auth revision increases by one with each change, and never decreases',
  authTrue: 'a response about users and roles reflects exactly the changes up to its auth revision',
  authSame: 'members at the same auth revision have the same users and roles'
} as const
