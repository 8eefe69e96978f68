# shellcheck shell=bash
# For the scripts of gen apply, and for the parts of them that a first boot uses.

# fail MESSAGE: ends a step, by set -e.
fail() {
  echo "$1"
  return 1
}

# borrow_step PHASE_NAME: defines a step of the first boot, which takes a variable that is not set for an empty one.
borrow_step() {
  set +u
  define_step "$1"
}

maybe() { "$@" 2>/dev/null || :; }
