# Two servers are shut down one after the other, and lose nothing in either order of their starts. A survivor that restarts is the
# majority again without the wait of a boot.
#
# Tier: full
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
partition() { "$KATENA" partition "${@:2}" --data-dir "$(net_dir "$1")"; }
witness() { partition "$1" status -o json | jq -r .witnessAddress; }
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
lock() { program "$1" create configmap "$2" --from-literal "holder=node$1"; }
both_serve() { for i in 1 2; do wait_equal 60 majority net_side "$i"; done; }
for i in 1 2; do net_node_start "$i"; done
for i in 1 2; do
    wait_equal 120 2 net_acting "$i"
    wait_equal 60 10.99.0.254 witness "$i"
done

echo "the one that stopped last goes on alone"
net_end 2 TERM
wait_for 60 lock 1 first
net_end 1 TERM
net_node_start 1
wait_for 60 lock 1 second
check_contains "$(<node1.log)" "was the majority by the witness before it restarted"
net_end 1 TERM

echo "the one that stopped first waits, however often it starts"
for _ in 1 2; do
    net_end 2 TERM
    : >node2.log
    net_node_start 2
    wait_for 60 grep -q "so the witness does not count" node2.log
    check_fails "Only if node1 is switched off" lock 2 first
done
net_node_start 1
both_serve
check_equal "$(program 2 get configmap first -o 'jsonpath={.data.holder}')" node1

echo "once it has caught up, it survives the other"
net_end 1 KILL
wait_for 60 lock 2 third
net_node_start 1
both_serve

echo "the command in the refusal ends the wait, also under Strict"
partition 1 policy Strict
for i in 1 2; do net_end "$i" TERM; done
net_node_start 1
net_follow_advice 1 lock 1 fourth
wait_for 60 lock 1 fourth
