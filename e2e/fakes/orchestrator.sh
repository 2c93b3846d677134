#!/bin/sh
# The orchestrator of paper/figure51. Its Work names services; it deploys those that have no checkpoint, as pods.
set -eu
account=/var/run/secrets/kubernetes.io/serviceaccount
pods=https://$KUBERNETES_SERVICE_HOST/api/v1/namespaces/default/pods

api() {
    /usr/bin/curl -fsS --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" "$@"
}

# answers SERVICE ADDRESS
answers() {
    [ -n "$2" ] && [ "$(/usr/bin/curl -fsm 1 "http://$2/hostname")" = "$1" ]
}

checkpoint() {
    echo "stores $1"
    echo "$2" >.new
    mv .new "$1"
}

deploy() {
    echo "deploys $1"
    api "$pods" -o /dev/null --json '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "'"$1"'"}, "spec": {"containers":
        [{"name": "c", "image": "katena.local/orchestrator:1", "command": ["httpd", "-f", "-h", "/etc"]}]}}'
    until address=$(api "$pods/$1" | sed -n 's/.*"podIP": *"\([^"]*\)".*/\1/p') && answers "$1" "$address"; do sleep 0.1; done
    checkpoint "SERVICE_UP.$1" "$address"
}

until cd /var/run/katena/work/* 2>/dev/null; do sleep 0.05; done
echo "has the work, with checkpoints: $(find . -name 'SERVICE_UP.*' | wc -l)"
services=$(cat data)
for service in $services; do
    [ -e "SERVICE_UP.$service" ] || deploy "$service"
    until [ -e /unhindered ]; do sleep 1; done # so that the crash comes where the figure has it
done
for service in $services; do answers "$service" "$(cat "SERVICE_UP.$service")"; done
checkpoint APP_OK "$services"
exec sleep 1000
