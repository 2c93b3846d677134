# Servers stay one cluster, and go by one time, whatever their hosts' clocks say.
#
# Tier: full
# Areas: consensus, node
. "$ROOT/e2e/lib/faults.sh"
net_begin 3
for i in 1 2 3; do
    clock_attach "$i"
    net_node_start "$i"
done
wait_equal 60 3 net_acting 1
YEAR=$((366 * 86400))
# is_on_time I: what node I dates now is dated now, becomes final, and reaches the others.
is_on_time() {
    local created age
    created=$(echo '{"metadata": {"generateName": "at-"}}' |
        nk "$1" create --raw "/api/v1/namespaces/default/configmaps?commit=irreversible" --request-timeout 10s -f - |
        jq -er .metadata.creationTimestamp) || return
    age=$(($(date +%s) - $(date -d "$created" +%s)))
    echo "node $1 says $created"
    ((age > -5 && age < 15))
}
nk 1 create serviceaccount reader
token=$(nk 1 create token reader --duration 1h)

echo "one clock jumps ten years ahead, and no date shows it"
clock_set 3 $((10 * YEAR))
is_on_time 3
curl -sSf --noproxy '*' --cacert "$(net_dir 1)/pki/ca.crt" -H "Authorization: Bearer $token" https://10.99.0.3:6443/api
wait_for 20 has_problem 1 ClockWrong node3
check_equal "$(problems 3 ClockWrong | grep -c 'The clock of')" 1

echo "it starts with that clock"
net_end 3 TERM
net_node_start 3
is_on_time 3

echo "after a power cut one has 1970, one yesterday, and one is right"
for i in 1 2 3; do net_end "$i" KILL; done
clock_set 1 $((-$(date +%s) + 60))
clock_set 2 -86400
clock_set 3 0
for i in 1 2 3; do net_spawn "$i"; done
for i in 1 2 3; do wait_for 60 is_on_time "$i"; done
wait_for 20 has_problem 3 ClockWrong node1
wait_for 20 has_problem 3 ClockWrong node2

echo "the clocks are set"
for i in 1 2; do clock_set "$i" 0; done
wait_equal 30 "" problems 1 ClockWrong
is_on_time 1

echo "one starts alone in 1970, and keeps its certificates"
for i in 1 2 3; do net_end "$i" TERM; done
before=$(cat "$(net_dir 1)/pki/serving.crt")
clock_set 1 $((-$(date +%s) + 60))
net_node_start 1
nk 1 create configmap alone
check_equal "$(cat "$(net_dir 1)/pki/serving.crt")" "$before"
has_problem 1 ClockWrong node1

echo "it follows its clock to the right date, but not back to 1970"
# dates_now: node 1, which has no quorum, dates a new object by the real time.
dates_now() {
    local age
    age=$(($(date +%s) - $(date -d "$(nk 1 create configmap "at-$RANDOM" -o 'jsonpath={.metadata.creationTimestamp}')" +%s)))
    ((age > -5 && age < 15))
}
clock_set 1 0
wait_equal 30 "" problems 1 ClockWrong
clock_set 1 $((-$(date +%s) + 60))
dates_now
wait_for 60 has_problem 1 ClockWrong node1
dates_now
check_equal "$(cat "$(net_dir 1)/pki/serving.crt")" "$before"

echo "it follows its clock again when that has a possible date"
clock_set 1 0
wait_equal 30 "" problems 1 ClockWrong
dates_now
