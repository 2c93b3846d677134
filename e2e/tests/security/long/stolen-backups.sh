# Backups after a planned rotation and after compromises, in a cluster that 0.8.0 has created and backed up.
#
# Tier: release
# Areas: security, backup
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/rotation.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
net_begin 4
mkdir old new unused
NET_PROGRAMS[1]=$(release_build "$RELEASE_EIGHTH")
old=(--backup "$PWD/old" --backup-key "$("${NET_PROGRAMS[1]}" backup key)")
restart() {
    net_end "$1" TERM
    net_node_start "$@"
}
failure() { ! "$@"; }
is_stopped() { wait_contains 60 "backups have stopped" failure on "$1" backup now; }
alerts() { nk 1 get --raw '/metrics?troubles=true' | awk '/reason="BackupLate"/ { print $2 }'; } # retired-words: allow
contents() { find old -type f -exec sha256sum {} + | sort; }
rotation_cluster 3 "${old[@]}"
nk 1 create secret generic first --from-literal=value=1
NET_PROGRAMS=()
NET_OPTIONS=()
restart 1 "${old[@]}"
wait_for 60 on 1 upgrade finish

echo "a planned rotation"
on 1 certificate rotate-ca
nk 1 create secret generic second --from-literal=value=2
wait_for 60 on 1 backup now
early=$(on 1 backup key)
wait_equal 120 1 generation 3
wait_equal 120 3 net_acting 1

echo "a compromise"
restart 2 --control-plane-only "${old[@]}"
wait_for 60 on 2 backup now
wait_equal 120 3 net_acting 1
net_end 3 KILL
mkdir "$(net_dir 2)/pki/.staged-keys.json" # node 2 cannot store the new keys, and stops its backup without them
on 1 node remove node3 --compromised &
removal=$!
is_stopped 2
cmp "$(net_dir 2)/pki/ca.key" "$(net_dir 3)/pki/ca.key"
rmdir "$(net_dir 2)/pki/.staged-keys.json"
wait $removal
wait_equal 120 2 generation 2
frozen=$(contents)
nk 1 create secret generic third --from-literal=value=3
is_stopped 1
wait_equal 60 1 alerts
for key in "${old[3]}" "$early" none; do
    restart 4 --control-plane-only --backup "$PWD/unused" --backup-key "$key"
    is_stopped 4
done
check_no_output ls unused
new=(--backup "$PWD/new" --backup-key "$(on 4 backup key)")
restart 1 --backup "$PWD/old" --backup-key "${new[3]}"
wait_contains 60 "another backup-key" failure on 1 backup now
restart 1 "${new[@]}"
wait_for 60 on 1 backup now
wait_equal 60 0 alerts
check_equal "$(contents)" "$frozen"

echo "both backups restore"
for i in 1 2 4; do net_end $i TERM; done
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
NET_OPTIONS=(--control-plane-only)
restore() {
    net_end 1 TERM
    rm -rf --one-file-system "$(net_dir 1)"
    on 1 restore --node-name node1 "$@"
    net_node_start 1 "$@"
}
restore "${old[@]}"
check_equal "$(secret_value 1 first) $(secret_value 1 second)" "1 2"
check_fails NotFound nk 1 get secret third
on 1 certificate rotate-ca --compromised
restart 1 "${new[@]}"
is_stopped 1
restore "${new[@]}"
check_equal "$(secret_value 1 first) $(secret_value 1 third)" "1 3"
check_equal "$(certificate_status "$(net_config 3)" https://10.99.0.1:6443/api)" 401
wait_for 60 on 1 backup now

echo "each compromise needs a key of its own"
on 1 certificate rotate-ca --compromised
is_stopped 1
