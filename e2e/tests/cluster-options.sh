# A joining node takes the domain and the range of node ports of its cluster.
trap members_finish EXIT
member_start 1 --cluster-domain barn.example --service-node-port-range 8000-8010
member_join 2 1
check_equal "$(jq -r .clusterDomain "$(member_dir 2)/node.json")" barn.example
mk 2 create service nodeport inside --tcp=80 --node-port=8005
check_contains "$(mk 2 create service nodeport outside --tcp=80 --node-port=30080 2>&1 || true)" "8000-8010"
