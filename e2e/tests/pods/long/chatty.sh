# What a pod says has a bound: its log is rotated, and those of its earlier runs go.
#
# Tier: long
# Areas: pods
# shellcheck disable=SC2016 # the pod's shell expands it
k run chatty --image=katena.local/busybox:1 -- sh -c '
    trap exit TERM
    yes "$(printf %01000d 0)" | head -c 11000000
    sleep 9999 & wait'
k wait --for=condition=Ready pod/chatty --timeout=120s
logs=$(echo "$DATA_DIR/pods-logs/${NS}_chatty_"*/chatty)
files() { find "$logs" -name "$1" | wc -l; }
wait_equal 60 1 files '0.log.*'

echo "the oldest of five goes"
touch "$logs"/0.log.100000000000{1,2,3}
k exec chatty -- sh -c 'yes "$(printf %01000d 0)" | head -c 11000000 >/proc/1/fd/1'
wait_for 60 test ! -e "$logs/0.log.1000000000001"
check_equal "$(files '0.log*')" 5
k exec chatty -- sh -c 'echo later >/proc/1/fd/1'
wait_for 60 grep later "$logs/0.log"

echo "of earlier runs only the last stays"
for restarts in 1 2; do
    wait_for 60 k exec chatty -- pidof sleep
    k exec chatty -- kill 1 || true
    wait_equal 120 "$restarts true" k get pod chatty -o 'jsonpath={.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].ready}'
done
wait_equal 60 0 files '0.log*'
[ -e "$logs/1.log" ] || fail "the log of the last run is gone"
uid=$(k get pod chatty -o 'jsonpath={.metadata.uid}')
wait_equal 60 $'1\n2' ls "$DATA_DIR/pods/$uid/containers/chatty"
k delete pod chatty
wait_for 60 test ! -e "$logs"
