# shellcheck shell=bash
{ # Copy this script to the node's machine, and run: sudo bash install.sh
  # It checks the machine, lists its changes, and asks before it makes them. Keep it secret: it has the node's credential.
  # The node's settings and files follow the code. To change them, edit the spec and run gen render.
  #
  # This block comes first, so that no part of a damaged file runs. Its lines end in comments, and none is blank, so that
  # it also works in a file that was saved with Windows line endings.
  refuse() { echo "muster: nothing was changed: $*" >&2 && exit 1; } # Used by all checks.
  # shellcheck disable=SC2128,SC2015 # sh has to be able to run this line
  [ "$BASH_SOURCE" = "$0" ] && [ -f "$0" ] || refuse "copy this file to the machine, and run: sudo bash install.sh" # Not from a pipe.
  [ "$(sed 2d "$0" | sha256sum)" = "$CHECKSUM  -" ] || refuse "this file is incomplete or was edited: copy it again" # Line 2 has the sum.
} # The file is intact.
