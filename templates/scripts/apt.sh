# shellcheck shell=bash
# For the steps that look at Debian's packages.

# installed NAME[=VERSION] or NAME/RELEASE: checks whether a package is installed. The version may be a pattern, as for apt. A name
# without a version may also be one that another package provides. Only apt knows which version a release has.
installed() {
  local version='*'
  if [[ $1 == */* ]]; then installed "${1%/*}" && ! apt-get -qs install "$1" | grep '^Inst' >/dev/null; return; fi
  if [[ $1 == *=* ]]; then version=${1#*=}; fi
  # shellcheck disable=SC2053 # the right side is a pattern
  [[ $(dpkg-query -W -f '${db:Status-Status} ${Version}' "${1%%=*}" 2>/dev/null) == "installed "$version ]] ||
    dpkg-query -W -f '${db:Status-Status}, ${Provides},\n' | grep '^installed,' | grep -F -e ", $1," -e ", $1 (" >/dev/null
}
