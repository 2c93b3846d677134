# A linked cluster keeps accepting proofs after most voters of the exporter have been exchanged.
#
# Tier: long
# Areas: consensus, links
. "$ROOT/e2e/lib/links.sh"
voters() { mkatena 1 committee status -o json | jq -r '[.voters[].name[7:]] | join(" ")'; }
cluster_start 1
mkatena 1 committee enable --size 3 --replace-after 1h
for i in 2 3 4 5; do member_join $i 1; done
wait_equal 60 "1 2 3" voters

# Once it has given out an identity, the exporter records its validator sets even without a link.
identity=$(mkatena 4 link identity)
for i in 1 2; do
    mk 1 create -f - <<<"---
{apiVersion: v1, kind: Node, metadata: {name: member-$i, labels: {katena.io/metered: 'true'}}}"
done
mkatena 1 committee enable --replace-after 1s
wait_equal 90 "3 4 5" voters
wait_for 60 grep -q "recorded validator set 2" "$TEST_DIR"/member-?.log

cluster_start 6
shop=$(mkatena 6 link add office --identity "$identity" --url "https://127.0.0.1:$MEMBER_PORT" "${LINK_OPTIONS[@]}" | grep -o 'katena1:[^ ]*')
mkatena 1 link add shop --identity "$shop" "${LINK_OPTIONS[@]}"
put 1 prices 1
export_apps 1
subscribe 6
wait_equal 90 1 value 6 prices
