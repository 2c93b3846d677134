#!/bin/sh
# What each container of schedule.sh runs. It records its life in a folder of the host, which no partition hides.
#
#   container.sh serve       until it is stopped
#   container.sh database    the same, and it appends a row to its volume each second, which it then acknowledges
#   container.sh job         until the file finish-APP or finish-APP-NODE is there
#   container.sh once        exits at once
read -r began _ </proc/uptime
record() {
    read -r now _ </proc/uptime
    echo "$now $1 $POD-$began $APP $POD $NODE ${2:-}" >>/shared/records
}
trap 'record stop; exit 143' TERM
record start
rows=0
while [ "$1" != once ]; do
    [ "$1" != job ] || { [ ! -e "/shared/finish-$APP" ] && [ ! -e "/shared/finish-$APP-$NODE" ]; } || break
    rows=$((rows + 1))
    if [ "$1" = database ] && echo "$POD-$began/$rows" >>/data/rows; then record row $rows; else record alive; fi
    sleep 1 &
    wait
done
record finish
