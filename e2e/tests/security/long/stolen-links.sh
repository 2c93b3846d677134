# A compromise replaces the key of cluster links. The exposure report names the links, and says when its history is pruned.
#
# Tier: long
# Areas: security, links
. "$ROOT/e2e/lib/links.sh"
cluster_start 1
cluster_start 2
link_up 1 2
export_apps 1
subscribe 2
put 1 prices one
wait_equal 60 one value 2 prices
check_contains "$(mkatena 2 node exposure member-2)" "ClusterLink office"

member_end 2 TERM
cp -a "$(member_dir 2)" "$(member_dir 3)"
member_start 2
for pair in "2 1 shop" "1 2 office"; do
    read -r own other name <<<"$pair"
    mkatena "$own" certificate rotate-ca --compromised
    wait_equal 60 Refused reason 2 clusterlink/office Connected
    mkatena "$other" link accept "$name" --identity "$(mkatena "$own" link identity)"
    put 1 prices "$name"
    wait_equal 60 "$name" value 2 prices
    for side in "1 shop" "2 office"; do wait_equal 60 Anchored reason "${side% *}" "clusterlink/${side#* }" Anchored; done
    [ "$own" = 2 ] || continue
    member_start 3 --node-name member-2
    wait_equal 60 Refused reason 3 clusterlink/office Connected
    check_equal "$(value 3 prices)" one
    member_end 3 TERM
done

echo "pruned history"
mk 1 create clusterrolebinding early --clusterrole=view --user=x
since=$(date -u +%FT%T.%6NZ)
mk 1 create clusterrolebinding late --clusterrole=view --user=x
head -c 900000 /dev/zero | tr '\0' x >large
for i in $(seq 12); do mk 1 create configmap "large-$i" --from-file=large; done
member_end 1 TERM
member_start 1 --retention 5s
bindings() {
    mk 1 label --overwrite namespace default "round=$RANDOM" >/dev/null
    mkatena 1 node exposure member-1 --since "$since" -o json |
        jq -r '.changes[] | select(.resource == "clusterrolebindings") | "\(.name) \(.change)"'
}
wait_equal 120 "late unknown" bindings
mkatena 1 node exposure member-1 --since "$since" | tee report
check_contains "$(<report)" "not all changes since"
