# What year.sh draws from. Sourced, not run.
#
# For each kind, may_KIND I says whether it can happen to node I now, and begin_KIND I makes it happen. A kind with an
# end_KIND lasts until that is drawn, while other events go on. Repairs use only commands of the manual.

# shellcheck disable=SC2034 # year.sh draws from them
KINDS=(release release mistake mistake upgrade upgrade upgrade reboot reboot power_cut power_cut power_cut cable full_disk dead_disk
    old_image renumbering firewall_reload new_node retirement certificates expiry)
SPARE=4

is_upgraded() { [ "${PROGRAM[$1]}" = "$NEW_PACKAGE" ]; }
all_upgraded() {
    local i
    for i in "${!ROLE[@]}"; do is_upgraded "$i" || return 1; done
}
is_calm() { [ ${#FAULT[@]} = 0 ] && all_upgraded; }
# Beyond two at a time, and with all servers gone, a shop waits for its repairs.
may_fail() { is_upgraded "$1" && [ -z "${FAULT[$1]:-}" ] && ((${#FAULT[@]} < 2)) && find_admin; }

# ---- the applications ----

may_release() { [ -z "${FAULT[0]:-}" ] && find_admin; }
begin_release() {
    local workloads=(statefulset/db deployment/web deployment/mqtt deployment/operator)
    draw ${#workloads[@]}
    shop set env "${workloads[DRAWN]}" "RELEASE=$EVENT"
}

# A mistake is the fault of node 0. A deletion waits for all nodes, and its undo needs their trash.
may_mistake() { is_calm; }
begin_mistake() {
    draw 3
    case $DRAWN in
    0) MISTAKE=namespace/shop && shop delete namespace shop --wait=false ;;
    1) MISTAKE=deployment/web && shop delete deployment/web pvc/web --wait=false ;;
    2)
        MISTAKE=deployment/mqtt && shop patch $MISTAKE -p '{"spec": {"template": {"spec": {"containers": [{"name": "c", "args": ["--wrong"]}]}}}}'
        check_reported mqtt
        ;;
    esac
}
undo_mistake() { on "$ADMIN" katena undo -n shop "$MISTAKE" --yes --timeout "${PATIENCE}s"; }
# A node that has missed the deletion retains its volumes.
end_mistake() {
    local volume
    ! undo_mistake | tee undone || return 0
    grep -Po 'katena volume swap \K[^`]+' undone | sort -u >retained
    for volume in $(<retained); do on "$ADMIN" katena volume swap "$volume"; done
}

# Nobody has renewed the shop's certificate. This is a fault of node 0 too.
may_expiry() { is_calm; }
has_expired() { ! openssl x509 -in tls.crt -noout -checkend 0; }
begin_expiry() {
    renew_shop_certificate 10
    wait_for 30 has_expired
    check_reported expired
}
end_expiry() { renew_shop_certificate; }

# ---- maintenance ----

may_upgrade() { ! is_upgraded "$1" && [ ${#FAULT[@]} = 0 ] && { [ "${ROLE[$1]}" = server ] || is_upgraded 1; }; }
begin_upgrade() {
    on "$1" dpkg --no-triggers --force-unsafe-io --install "$NEW_PACKAGE" >/dev/null
    wait_for 120 on "$1" test "/proc/$(on "$1" systemctl show --value -p MainPID katena)/exe" -ef /usr/bin/katena
    PROGRAM[$1]=$NEW_PACKAGE
    ! all_upgraded || wait_for 120 on 1 katena upgrade finish
}

may_firewall_reload() { is_upgraded "$1" && [ -z "${FAULT[$1]:-}" ]; }
begin_firewall_reload() { on "$1" nft flush ruleset; }

# A new router. Machines that are off get their new address when they start.
may_renumbering() { all_upgraded; }
begin_renumbering() {
    local i old=$SUBNET
    SUBNET=10.99.$((${old##*.} % 250 + 1))
    printf '%s\n' "addr del $old.254/24 dev $NET_SWITCH" "addr add $SUBNET.254/24 dev $NET_SWITCH" | ip -batch -
    for i in "${!ROLE[@]}"; do
        [ ! -e "/run/netns/$NET_SWITCH-$i" ] || printf '%s\n' "addr del $old.$i/24 dev eth0" "addr add $SUBNET.$i/24 dev eth0" \
            "route replace default via $SUBNET.254" | net_ip "$i" -batch -
    done
    tell_clients
    # A server restarts with its new address, and a command that is running then fails.
    for i in $(servers); do
        [ -n "${FAULT[i]:-}" ] || wait_for 180 serves_at_new_address "$i"
    done
}
serves_at_new_address() { sed -n "/address changed to $SUBNET.$1 /,\$p" "node$1.log" | grep 'serves the API'; }

may_certificates() { is_calm; }
begin_certificates() {
    renew_shop_certificate
    on "$ADMIN" katena certificate rotate-ca
}

may_new_node() { is_calm && [ -z "${ROLE[SPARE]:-}" ]; }
begin_new_node() {
    host_new $SPARE "${ROLE[-1]}" "$NEW_PACKAGE"
    host_join $SPARE "$ADMIN"
    tell_clients
}

# The uploads are on a local volume, which no drain moves.
may_retirement() { is_calm && [ -n "${ROLE[SPARE]:-}" ] && ! has_claim $SPARE web; }
begin_retirement() {
    shop drain "node$SPARE" --ignore-daemonsets --delete-emptydir-data --timeout "${PATIENCE}s"
    on "$ADMIN" katena node remove "node$SPARE" --timeout "${PATIENCE}s"
    host_cut_power $SPARE
    unset "ROLE[$SPARE]"
    tell_clients
}

# ---- outages ----

may_reboot() { may_fail "$1"; }
begin_reboot() { outage "$1" host_shut_down "$1"; }
end_reboot() { host_on "$1"; }

may_power_cut() { may_fail "$1"; }
begin_power_cut() { outage "$1" host_cut_power "$1"; }
end_power_cut() { host_on "$1"; }

may_cable() { may_fail "$1"; }
begin_cable() { outage "$1" ip link set "ke2e$1" down; }
end_cable() { ip link set "ke2e$1" up; }

# A full disk empties the trash.
may_full_disk() { may_fail "$1" && [ -z "${FAULT[0]:-}" ]; }
fill_disk() { fallocate -l 4G "$(net_dir "$1")/ballast" 2>/dev/null || true; }
begin_full_disk() {
    FULL_SINCE[$1]=$EPOCHREALTIME
    outage "$1" fill_disk "$1"
}
# Mosquitto acknowledges also what it cannot save.
end_full_disk() {
    rm "$(net_dir "$1")/ballast"
    ! grep -q '^mqtt ' "claims$1" || echo "mqtt ${FULL_SINCE[$1]} $EPOCHREALTIME" >>excused
}

# ---- lost data ----

# find_uploads I: the image lacks the directory of the uploads if that has come from the trash or the backup since.
find_uploads() {
    local path earlier
    wait_for 180 shop get pv
    path=$(shop get pv -o 'jsonpath={.items[?(@.spec.claimRef.name=="web")].spec.local.path}')
    on "$1" test ! -e "${path:?}" || return 0
    wait_for 180 eval "{ on $ADMIN katena diagnose -n shop || true; } | grep -F '$path\" does not exist' >advice"
    if earlier=$(grep -m 1 -Po 'rename "\K[^"]+' advice); then
        on "$1" mv "$earlier" "$path"
    else
        shop delete pvc web --wait=false
        shop delete pod --selector app=web
        restore_claim web
    fi
}

image_knows_a_server() {
    local i
    [ "${ROLE[$1]}" = server ] || return 0
    for i in $(servers); do ((i == $1 || INSTALLED[i] > ${IMAGE_TIME[$1]%.*})) || return 0; done
    return 1
}

# A server that knows none of the others cannot catch up.
replace_outdated() {
    ADMIN=$(servers | grep -vx "$1" | head -1)
    check_reported "node$1"
    host_cut_power "$1"
    replace_server "$1"
    excuse "$1" "$BACKUP_TIME"
}

# The first draw takes an image of the disk, and the next one goes back to it. The only server would take the objects back too.
may_old_image() { is_calm && [ "$1" != $SPARE ] && [ "$(servers)" != "$1" ]; }
begin_old_image() {
    if [ -e "image$1" ]; then
        back_up
        note_claims "$1"
        host_cut_power "$1"
        mv "image$1" "disk$1"
        host_on "$1"
        excuse "$1" "${IMAGE_TIME[$1]}"
        if ! image_knows_a_server "$1"; then
            replace_outdated "$1"
        elif grep -q '^web ' "claims$1"; then
            find_uploads "$1"
        fi
    else
        IMAGE_TIME[$1]=$EPOCHREALTIME
        fsfreeze --freeze "$(net_dir "$1")"
        cp --sparse=always "disk$1" "image$1"
        fsfreeze --unfreeze "$(net_dir "$1")"
    fi
}

may_dead_disk() { is_calm; }
begin_dead_disk() {
    back_up
    outage "$1" host_cut_power "$1"
}
end_dead_disk() {
    if [ "$(servers)" = "$1" ]; then restore_cluster "$1"; else "replace_${ROLE[$1]}" "$1"; fi
    excuse "$1" "$BACKUP_TIME"
}

# A restore brings the images too, and overwrites nothing.
host_for_restore() {
    host_new "$1" server "$NEW_PACKAGE"
    rm -r "$(net_dir "$1")/images"
}

restore_cluster() {
    host_for_restore "$1"
    on "$1" katena restore --node-name "node$1"
    on "$1" systemctl start katena
    wait_for 180 on "$1" katena node list
    ADMIN=$1
}

replace_server() {
    host_for_restore "$1"
    on "$1" katena restore --data-only --node-name "node$1"
    host_join "$1" "$ADMIN" "replace: node$1"
    wait_for 180 on "$1" katena node list
}

# replace_agent I [CLAIM...]: the local claims of its old disk come from the backup, and so do these.
replace_agent() {
    local claim
    on "$ADMIN" katena node remove "node$1" --allow-data-loss
    host_new "$1" agent "$NEW_PACKAGE"
    host_join "$1" "$ADMIN"
    for claim in web "${@:2}"; do
        ! grep -q "^$claim " "claims$1" || restore_claim "$claim"
    done
}

restore_claim() {
    [ "$1" != data-db-0 ] || shop scale statefulset/db --replicas 0
    shop delete pvc "$1" --ignore-not-found --timeout "${PATIENCE}s"
    wait_for 120 on "$ADMIN" katena restore -n shop "pvc/$1" --yes
    [ "$1" != data-db-0 ] || shop scale statefulset/db --replicas 1
}
