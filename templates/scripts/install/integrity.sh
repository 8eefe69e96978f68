# shellcheck shell=bash
# These checks come first, so that no part of a damaged file runs. Their lines end in comments, and none is blank,
# so that they also work in a file that was saved with Windows line endings.
# shellcheck disable=SC2128,SC2015 # sh has to be able to run these lines
{ # The first statement is read as a whole.
  refuse() { echo "muster: nothing was changed: $*" >&2 && exit 1; } # Used by all checks.
  [ "$BASH_SOURCE" = "$0" ] && [ -f "$0" ] || refuse "copy this file to the machine, and run: sudo bash install.sh" # Not from a pipe.
  [ "$(sed 2d "$0" | sha256sum)" = "$CHECKSUM  -" ] || refuse "this file is incomplete or was edited: copy it again" # Line 2 has the sum.
} # The file is intact.
