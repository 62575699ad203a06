// The fifth of the pairs that was held back while the clock was changed, so that their first result says whether the
// change works beyond the pairs that guided it.
//
// They were drawn before any pair had run, with the seed 2943632870 from /dev/urandom. Each of the 89 pairs with a
// fault got the next number of `seededRandom`, and the 18 with the lowest numbers were taken.

export const sealed: readonly string[] = [
  'kill controller-manager:leader',
  'stop apiserver',
  'pause apiserver',
  'pause pod',
  'partition leading machine',
  'partition pod',
  'cut leading machine',
  'slow leading machine',
  'slow store:leader',
  'slow pod',
  'lose leading machine',
  'lose store:leader',
  'drift store:leader',
  'jump node',
  'fail-disk store:leader',
  'fail-disk store:follower',
  'corrupt-disk store:leader',
  'kill --power store:leader'
]
