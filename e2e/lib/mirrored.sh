# What the tests of mirrored volumes share. They ask node $ASKED, by default about the claim data-db-0 of kept.sh.
ASKED=1

volume_name() { nk "$ASKED" get pvc data-db-0 -o 'jsonpath={.spec.volumeName}'; }
record() { nk "$ASKED" get pv -o json | jq -er ".items[] | select(.spec.claimRef.name == \"data-db-0\") | .metadata.annotations[\"katena.io/mirror\"] | fromjson | $1"; }
primary() { record '.primary[4:]'; }
secondary() { record '.secondary[4:]'; }
mirrored() { nk "$ASKED" get pvc "${2:-data-db-0}" -o "jsonpath={.status.conditions[?(@.type=='Mirrored')].$1}"; }
is_in_sync() { record '.inSync and .replicas[.primary].state == "Replicating"' && [ "$(mirrored reason)" = InSync ]; }

# ---- on the host's kernel, with drbd_stand_in.py ----

stand_in_finish() {
    [ $? = 0 ] || nk "$ASKED" get pv -o 'jsonpath={.items[*].metadata.annotations}' --request-timeout 5s || true
    PATH=$TEST_DIR/bin:$PATH net_finish
    bin/drbd-test finish
}

# stand_in_install COUNT: for so many nodes.
stand_in_install() {
    local name i
    mkdir bin
    for name in drbdsetup drbdmeta modprobe drbd-test; do ln -s "$ROOT/e2e/fakes/drbd_stand_in.py" "bin/$name"; done
    cc -shared -fPIC -D_GNU_SOURCE -o bin/wireguard.so "$ROOT/e2e/fakes/wireguard_stand_in.c"
    export DRBD_STATE=$TEST_DIR/drbd.json
    # shellcheck disable=SC2016 # of that script
    printf '#!/bin/sh\nPATH=%q/bin:$PATH LD_PRELOAD=%q/bin/wireguard.so exec %q "$@"\n' "$TEST_DIR" "$TEST_DIR" "$KATENA" >bin/node
    chmod +x bin/node
    for i in $(seq "$1"); do NET_PROGRAMS[i]=$TEST_DIR/bin/node; done
    trap stand_in_finish EXIT
}

# stand_in_begin COUNT: a cluster with stock timers, and the pod db-0 on a mirrored claim.
stand_in_begin() {
    stand_in_install "$1"
    NET_OPTIONS=()
    net_begin "$1"
    net_cluster_start
    CLASS=mirrored SIZE=100Mi kept_set katena.local/busybox:1 70 "exec sleep 3000"
    stand_in_settle
}

# Sets $active and $passive to the primary and the secondary.
stand_in_settle() {
    wait_for 120 is_in_sync
    active=$(primary) passive=$(secondary)
    wait_equal 120 "$active" runs_on "$ASKED"
}

host_dies() {
    net_end "$1" KILL
    in_net "$1" bin/drbd-test off
    in_net "$1" bin/node server --cleanup --data-dir "$(net_dir "$1")"
}
