# Clients on an agent see one copy of the data. An agent has no API port: its endpoint is the Service "kubernetes", for
# which its proxy picks a server for each connection. They also do while a server fails.
#
# Tier: long
# Areas: consensus, api, agents
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
net_begin 4
linear_servers 3
net_agent_start 4
service=https://$(nk 1 get service kubernetes -o 'jsonpath={.spec.clusterIP}')
wait_for 60 in_net 4 curl -sf -m 2 --noproxy '*' --cacert ca.pem "$service/readyz"
LINEAR_ENTER=(in_net 4)
LINEAR_ENDPOINTS+=("$service")
linear_accepted_for_all -duration 10s
LINEAR_OTHERS=(1 2) LINEAR_VICTIMS=(3) LINEAR_AGENT=4
linear_accepted_under_faults program
LINEAR_FAULTS=(pause crash) # in a partition, the checker has to know which server a watch is connected to
linear_accepted_under_faults person
