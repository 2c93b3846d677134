# Priority and fairness: a level without seats holds its users up, turns them away, and concerns nobody else.
#
# Tier: full
# Areas: api
trap members_finish EXIT
member_start 1
mk 1 create serviceaccount greedy
bearer="Authorization: Bearer $(mk 1 create token greedy)"
ask() { curl -ski -m 60 -H "$bearer" "https://127.0.0.1:$MEMBER_PORT/api" "$@"; }
waiting() { mk 1 get --raw /metrics | awk '/inqueue_requests.priority_level="jail"/ {print $2}'; }
check_contains "$(ask)" "PriorityLevel-UID: $(mk 1 get prioritylevelconfiguration workload-low -o 'jsonpath={.metadata.uid}')"
check_fails "must equal the fixed value" mk 1 patch flowschema catch-all -p '{"spec":{"matchingPrecedence":5}}'

# A crowd has to take turns, and is served.
check_equal "$(curl -sk -Z --retry 9 --parallel-immediate --parallel-max 120 -H "$bearer" -o /dev/null -w '%{http_code}\n' \
    "https://127.0.0.1:$MEMBER_PORT/api?[1-600]" | grep -c 200)" 600

mk 1 create -f - <<EOF
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: greedy}
spec:
  priorityLevelConfiguration: {name: jail}
  rules:
    - subjects: [{kind: ServiceAccount, serviceAccount: {namespace: default, name: greedy}}]
      nonResourceRules: [{verbs: [get], nonResourceURLs: [/api]}]
EOF
mk 1 wait --for=condition=Dangling flowschema/greedy --timeout=60s
check_contains "$(mk 1 get flowschema greedy -o 'jsonpath={.status.conditions[0].message}')" '"jail" but there is no such object'
mk 1 create -f - <<EOF
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: jail}
spec: {type: Limited, limited: {nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: {type: Reject}}}
EOF
wait_equal 60 "429 1" ask -o /dev/null -w '%{http_code} %header{retry-after}'
mk 1 get --raw /api --as modest
mk 1 patch flowschema greedy --type json -p '[{"op": "add", "path": "/spec/rules/0/resourceRules",
    "value": [{"verbs": ["get"], "apiGroups": [""], "resources": ["namespaces"], "namespaces": ["default"]}]}]'
wait_equal 60 429 curl -sk -H "$bearer" -o /dev/null -w '%{http_code}' "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default"

limit() { mk 1 patch prioritylevelconfiguration jail -p "{\"spec\":{\"limited\":$1}}"; }
limit '{"limitResponse":{"type":"Queue","queuing":{}}}'
ask --retry 60 -f >"$TEST_DIR/answer" &
client=$!
wait_equal 60 1 waiting
limit '{"nominalConcurrencyShares":1}'
wait_equal 60 0 waiting
wait $client
check_contains "$(cat "$TEST_DIR/answer")" APIVersions
