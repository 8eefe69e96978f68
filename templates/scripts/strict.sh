# shellcheck shell=bash
# The scripts of gen apply fail on a variable that is not set. Before 4.4, bash would take an empty array for one.
if ((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] >= 404)); then set -u; fi
