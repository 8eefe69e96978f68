#!/bin/sh
# A virtual machine's clock stands still while its host sleeps, and its hardware clock goes on. If that jumps, this sets
# the clock. Any other difference is left to the time service.
before=
while sleep 3; do
  read -r now </sys/class/rtc/rtc0/since_epoch || continue
  IFS=. read -r up _ </proc/uptime
  booted=$((now - up))
  if [ $((booted - ${before:-$booted})) -gt 5 ] && [ $((now - $(date +%s))) -gt 5 ]; then date -u -s "@$now"; fi
  before=$booted
done
