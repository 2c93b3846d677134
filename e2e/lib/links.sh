# For the tests of cluster links. Members (common.sh) that have not joined each other are separate clusters.
trap members_finish EXIT
LINK_OPTIONS=(--poll-interval 1s --anchor-interval 2s)

cluster_start() {
    member_start "$@"
}

# link_up OFFICE SHOP [NAME]: only the shop connects, as if it were behind NAT.
link_up() {
    local identity
    identity=$(mkatena "$2" link add office --identity "$(mkatena "$1" link identity)" --url "https://127.0.0.$1:$MEMBER_PORT" \
        "${LINK_OPTIONS[@]}" | grep -o 'katena1:[^ ]*')
    mkatena "$1" link add "${3:-shop}" --identity "$identity" "${LINK_OPTIONS[@]}" >/dev/null
}

# reason I OBJECT CONDITION
reason() { mk "$1" get "$2" -o "jsonpath={.status.conditions[?(@.type=='$3')].reason}"; }
sync_message() { mk "$1" get "linksubscription/${2:-apps}" -o 'jsonpath={.status.conditions[0].message}'; }
value() { mk "$1" get configmap "$2" -o 'jsonpath={.data.v}'; }
put() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, labels: {to: shops}}\ndata: {v: "%s"}\n' "$2" "$3" | mk "$1" apply -f -; }
gone() { [[ $(mk "$1" get "$2" 2>&1) == *NotFound* ]]; }
alerts() { mk "$1" get --raw '/metrics?troubles=true' | sed -n "s/^katena_troubles{reason=\"$2\"} //p"; }
height() { mkatena "$1" chain status | awk '/^height:/ {print $2}'; }
anchors() { mkatena "$1" link anchors "$2" -o json | jq -c '.series[0].anchors'; }
anchored_from() { anchors "$1" "$2" | jq -e ".[-1].height >= $3"; }
acting() { mkatena "$1" node list -o json | jq -r '[.items[] | select(.phase == "Acting" and .live) | .name[7:]] | join(" ")'; }

# link_object KIND NAME SPEC
link_object() { printf 'apiVersion: katena.io/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }

# export_apps I [RULES]: the ConfigMaps of `put`, and more.
export_apps() {
    link_object LinkExport apps "links: ['*'], resources: [{resource: configmaps, selector: {matchLabels: {to: shops}}}, ${2:-}]" |
        mk "$1" apply -f -
}

subscribe() {
    mk "$1" create --validate=false -f - <<END
$(link_object LinkSubscription apps 'link: office, export: default/apps, serviceAccountName: deployer')
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: deployer}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: deployer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: deployer, namespace: default}]
END
}

# disks_save I...: copies the data directories of a whole cluster. disks_roll_back swaps them with the current ones.
disks_save() {
    local i
    for i; do member_end "$i" TERM; done
    for i; do cp -a "$(member_dir "$i")" "old-$i"; done
    for i; do member_start "$i"; done
}

disks_roll_back() {
    local i
    for i; do member_end "$i" TERM; done
    for i; do
        cp -a "$(member_dir "$i")" current
        member_wipe "$i"
        mv "old-$i" "$(member_dir "$i")"
        mv current "old-$i"
    done
    for i; do member_start "$i"; done
}
