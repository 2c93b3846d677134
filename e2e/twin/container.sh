# The program of every container. It logs its start and each SIGTERM, and runs the lines that are written to its pipe.
# /t is the scenario's directory. The pipe has a reader exactly as long as the container runs.
# shellcheck shell=sh
log() { echo "$NAME $*" >>/t/log; }
trap 'log TERM; eval "$ON_TERM"' TERM
[ -z "$PORT" ] || httpd -p "$PORT" -h /t
: >"/t/$NAME.live"
exec 3<>"/t/$NAME.in"
log start
eval "$FIRST"
true 2>/dev/null >/dev/started # for hooks, which would otherwise overtake the lines above
while :; do read -r line <&3 && eval "$line"; done
