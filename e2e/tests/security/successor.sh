# A cluster takes a new sealing key while Secrets are written and read. Then a new box replaces a lost node.
#
# Tier: full
# Areas: security
trap 'touch enough; members_finish' EXIT
acting() { mkatena 1 node list -o json | jq -r '[.items[] | select(.phase == "Acting" and .live) | .name] | join(" ")'; }
key() { mkatena 1 node list -o json | jq -r '.items[] | select(.name == "member-3") | .key'; }
pin() { mk "$1" get secret "$2" -o 'jsonpath={.data.pin}' | base64 -d; }

member_start 1
member_join 2 1
member_join 3 1
wait_equal 60 "member-1 member-2 member-3" acting
mk 1 create secret generic old --from-literal=pin=4711
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "member-3", "labels": {"place": "barn"}}}'
replacing=(--join "https://127.0.0.1:$MEMBER_PORT" --token "$(member_token 1)" --replace member-3)

n=0
until [ -e enough ]; do
    mk 2 create secret generic "new-$((++n))" --from-literal=pin=1
    check_output_lacks unreadable mk 3 get secrets -o json
done &
requests=$!
wait_equal 60 1 pin 1 new-1
mkatena 1 node rotate-sealing-key
touch enough
wait "$requests"

check_fails "is running" mkatena 4 server --control-plane-only "${replacing[@]}"
old_key=$(key)
member_end 3 KILL
member_wipe 3
wait_equal 60 "member-1 member-2" acting
check_fails "member-3 is unreachable" mkatena 1 node rotate-sealing-key
member_spawn 3 "${replacing[@]}"
wait_equal 90 "member-1 member-2 member-3" acting
check_output_lacks "$old_key" key
wait_equal 60 4711 pin 3 old
check_equal "$(mk 3 get nodes -l place=barn -o name)" node/member-3

echo "the first key alone opens it no more"
for i in 3 2 1; do member_end "$i" TERM; done
later_keys() { jq -S . "$(member_dir "$1")/pki/seal-later.json"; }
rm "$(member_dir 3)/pki/seal-later.json"
member_start 3
check_contains "$(mk 3 get secret old -o json 2>&1)" "cannot be decrypted with this node's key"

echo "a server that has missed the rotation gets the key from the others"
for i in 1 2; do member_start "$i"; done
wait_equal 90 4711 pin 3 old
check_equal "$(later_keys 3)" "$(later_keys 1)"
