# With stock settings, 15 servers all vote, the 16th brings a committee, and a dead voter is replaced.
#
# Tier: long
# Areas: consensus
trap members_finish EXIT
status() { mkatena 1 committee status -o json | jq -c '[.enabled, .servers, (.voters | length, (map(select(.live and .seat == "Voter")) | length))]'; }
member_start 1
for i in $(seq 2 14); do
    member_join "$i" 1
    wait_equal 120 "[false,$i,$i,$i]" status
done
echo "the last two join at once"
tokens=([15]=$(member_token 1) [16]=$(member_token 1))
for i in 15 16; do member_spawn $i --join "https://127.0.0.1:$MEMBER_PORT" --token "${tokens[i]}"; done
for i in 15 16; do wait_for 120 member_ready $i; done
wait_equal 120 '[true,16,15,15]' status
wait_contains 120 Standby mkatena 1 node list

member_end 2 KILL
seat() { mkatena 1 node list -o json | jq -r '.items[] | select(.name == "member-2") | .seat'; }
wait_equal 300 Standby seat
wait_equal 120 '[true,16,15,15]' status
mkatena 16 node remove member-2
wait_equal 120 '[true,15,15,15]' status
