# The dashboard shows an automatic upgrade, stops it, and raises the feature level.
#
# Tier: long
# Areas: dashboard, install
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
trap members_finish EXIT
member_start 1 --release-key "$("$KATENA" release key ours)"
mkatena 1 partition consistency off # or the second node would raise the feature level before the dashboard does
member_join 2 1
mkdir release
{ cat "$KATENA" && echo later; } >"release/katena-$(dpkg --print-architecture)"
"$KATENA" release sign ours 99.0 release
"$KATENA" upgrade start release --data-dir "$(member_dir 1)" --window "$(date -d '+2 hours' +%R)-$(date -d '+3 hours' +%R)"
KUBECONFIG=$(member_dir 1)/kubeconfig browse upgrades
mkatena 1 upgrade status -o json | jq -e '.level == .next and .update == null'
