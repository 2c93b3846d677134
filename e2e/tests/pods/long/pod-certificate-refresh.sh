# With stock times: a certificate outlasts a restart of the node, stays while its refresh is denied, and is then replaced.
#
# Tier: long
# Areas: pods, security
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/pod_signer.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 1
net_give_busybox 1
net_node_start 1
signer_ca ca
signer_bundle one ca.crt | nk 1 create -f -
{ signer_pod till node1 RSA4096 && signer_pod idle node1 ECDSAP256; } | nk 1 create -f -
first=$(signer_issue till)
wait_for 120 signer_pending idle
unanswered=$(signer_pending idle)
nk 1 wait --for=condition=Ready pod/till --timeout=180s
subject() { nk 1 exec till -- cat /id/chain.pem | openssl x509 -noout -subject; }
check_contains "$(subject)" "$first"

net_end 1 TERM
net_node_start 1
wait_for 700 signer_pending till
check_equal "$(nk 1 get podcertificaterequests --field-selector spec.podName=till -o name | wc -l)" 2
age=$(($(date +%s) - $(date +%s -d "$(openssl x509 -in "$first.crt" -noout -startdate | cut -d= -f2)")))
[ "$age" -ge 600 ] || fail "the refresh began after $age s"
denied=$(signer_pending till)
signer_answer "$denied" "$(jq -n '{status: {conditions: [{type: "Denied", status: "True", reason: "Closed", message: "",
    lastTransitionTime: (now | todate)}]}}')"

echo "old requests are deleted, and a pod that still waits makes another"
nk 1 wait --for=delete "podcertificaterequest/$first" "podcertificaterequest/$unanswered" --timeout=400s
signer_issue idle 200
nk 1 wait --for=condition=Ready pod/idle --timeout=180s
wait_contains 500 "is Denied: Closed" nk 1 get events --field-selector reason=CertificateOverdueForRefresh
check_contains "$(subject)" "$first"

nk 1 delete podcertificaterequest "$denied"
second=$(signer_issue till)
wait_contains 120 "$second" subject
check_equal "$(nk 1 get pod till -o 'jsonpath={.status.containerStatuses[0].restartCount}')" 0
