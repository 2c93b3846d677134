# What a node tells: alerts by POST and by mail, its log as JSON, a support bundle, what it keeps.
#
# Tier: full
# Areas: diagnosis
# Tools: smtp
trap 'kill $(jobs -p); members_finish; umount -l "$(member_dir 2)"' EXIT
/usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 &
export KATENA_CONFIG=$TEST_DIR/config.yaml
cat >config.yaml <<EOF
alerts: ["http://127.0.0.1:19080/hush-url", owner@shop.example]
alerts-smtp: smtp://127.0.0.1:19025
alerts-after: 1s
alerts-ignore: [JobFailed, PodWaiting]
log-format: json
EOF
check_fails "or a mail address" "$KATENA" check --alerts nobody
mkdir "$(member_dir 2)"
mount -t tmpfs -o size=100m none "$(member_dir 2)"
wait_for 60 curl -s http://127.0.0.1:19080
touch no-posts no-mails
member_start 1
member_join 2 1
# told TITLE: what has come about it
told() { jq -r --arg title "$1" '.alerts[] | select(.title == $title) | .status' posts | xargs; }

echo "a message that is refused comes later"
fallocate -l "$(($(df --output=avail -m "$(member_dir 2)" | tail -1) - 7))M" "$(member_dir 2)/ballast"
wait_for 60 grep "cannot send alerts to 127.0.0.1: it responded with status 503: no room at" "$(member_log 2)"
rm no-mails
wait_for 60 grep "member-2 is almost full" mails
rm no-posts
wait_equal 60 firing told "The disk of node member-2 is almost full"
rm "$(member_dir 2)/ballast"

echo "what both nodes see is told once"
mk 1 create secret generic till --from-literal='pin=hush"secret'
mk 1 run till --image=none --env=PIN=hush-variable --annotations=a=hush-annotation -- --pin=hush-argument
mk 1 patch pod till --subresource=status -p \
    '{"status": {"containerStatuses": [{"name": "till", "state": {"waiting": {"reason": "ErrImagePull", "message": "no \"hush\"secret\""}}}]}}'
wait_equal 60 firing told "Pod default/till keeps failing"
# As release 0.2.0 wrote it.
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Event", "metadata": {"name": "old"}, "involvedObject": {"namespace": "default"},
    "reason": "ReplayConflict", "message": "A change by u (patch) met others when histories were merged: .a stays hush-1 and not hush-2"}'

mkatena 1 support-bundle -o bundle.tar.gz
tar xf bundle.tar.gz
check_no_match -r 'hush\|PRIVATE KEY' katena-support
check_contains "$(jq -r '.troubles[].detail' katena-support/troubles.json)" 'Container till: no "(hidden)"'
check_equal "$(jq -r '.items[].spec.containers[].env[].name' katena-support/pods.json)" PIN
check_contains "$(cat katena-support/check.txt)" "the chain and its indexes grow by about"
check_fails "already exists" mkatena 1 support-bundle -o bundle.tar.gz

mk 1 delete pod till
wait_equal 60 "firing resolved" told "Pod default/till keeps failing"
wait_equal 60 "firing resolved" told "The disk of node member-2 is almost full"

echo "an application that is down"
mk 1 create service loadbalancer shop --tcp=80
mk 1 create ingress shop --rule='shop.example/*=shop:80'
wait_equal 60 firing told "Service default/shop has no load balancer address"
wait_equal 60 firing told "Ingress default/shop responds with 503"

echo "a node goes, and comes back"
member_end 2 KILL
wait_for 60 grep "^Node member-2 is unreachable" mails
openssl req -new -newkey ed25519 -nodes -keyout tls.key -subj /CN=shop.example -addext subjectAltName=DNS:shop.example -out tls.csr
openssl x509 -req -in tls.csr -key tls.key -days 0 -copy_extensions copy -out tls.crt
member_start 2 --tls-cert-file tls.crt --tls-private-key-file tls.key
wait_for 60 grep '^The certificate "tls-cert-file" of node member-2 expired' mails
wait_for 60 grep "^Resolved: Node member-2 is unreachable" mails
check_contains "$(cat mails)" "owner@shop.example: The disk of node"

members=$(jq -r '.level + " " + .component + " " + .msg' "$(member_log 1)" "$(member_log 2)")
check_contains "$members" "INFO alerts alert sent: "
check_lacks "$members" hush-url
check_output_lacks PodWaiting cat posts
