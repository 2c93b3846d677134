# Five servers with a committee of three behave like one copy of the data, also through those that do not vote. They also do
# while a voter fails.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/committee.sh"
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 5
linear_servers 5
on 1 committee enable --size 3 --replace-after 1h
has_committee() { voters "$1" | grep -Ex '[1-5] [1-5] [1-5]'; }
for i in 1 2 3 4 5; do wait_for 120 has_committee "$i"; done
linear_accepted_for_all -duration 10s

linear_choose_victims "$(voters 1 | cut -d' ' -f3)"
linear_accepted_under_faults_for_all
