# The usage of a real pod, who may see it, and its graphs in Chromium.
#
# Tier: full
# Areas: dashboard, diagnosis
# Tools: chromium
# Variants: tsan
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/graphs.sh"
busy_deployment
k create secret generic unrelated --from-literal=pin=praline
k patch secret unrelated -p '{"stringData": {"pin": "nougat"}}'
k patch configmap settings -p '{"data": {"note": "<img src=x onerror=alert(1)>"}}'
k create rolebinding guest --clusterrole=view --user=guest
web="of=sum&namespace=$NS&owner=Deployment/web"

for query in span=25h span=-1m span=soon of=all pod=web namespace=a 'of=sum&namespace=a&owner=web' node=%ff; do
    check_fails BadRequest usage "$query" .
done
for query in of=nodes of=pods 'of=sum&namespace=kube-system'; do check_fails Forbidden usage "$query" . --as=guest; done
check_equal "$(k get --raw /katena/v1/ui/marks --as=guest | jq -c --arg ns "$NS" '[.items[] | select(.name != $ns) | [.name, .user]]')" \
    '[["settings",null],["web",null],["settings",null]]'
marks=$(k get --raw "/katena/v1/ui/marks?namespace=$NS")
check_contains "$marks" data.pin
check_lacks "$marks" "$(printf nougat | base64)"

wait_for 60 usage "$web" '.series[0] | .memory[0] == null and .memory[-1] > 16e6 and .memory[-1] < 32e6 and .cpu[-1] > 0' --as=guest
usage of=nodes '(.series[0].memory | max) > 16e6 and (.series[0].diskUsed | max | numbers) < .sources[0].capacity.diskUsed'
k run idle --image katena.local/busybox:1 --overrides '{"spec": {"terminationGracePeriodSeconds": 0}}' -- sleep 1000
k run lost --image none --overrides '{"spec": {"nodeSelector": {"no": "where"}}}'
browse graphs

echo "a pod that is gone stays in its workload"
k delete deployment web --cascade=foreground
usage "$web" '.series[0].memory | max > 16e6' --as=guest

echo "but the users of a later namespace of that name see nothing of it"
k delete namespace "$NS"
k create namespace "$NS"
k create rolebinding guest --clusterrole=view --user=guest
check_equal "$(usage "$web" '[.series, .sources[].node]' --as=guest)" '[[],""]'
check_equal "$(k get --raw "/katena/v1/ui/marks?namespace=$NS" --as=guest | jq -c .items)" '[]'
usage "$web" '.series | length == 1'
