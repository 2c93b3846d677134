# The dashboard creates objects of all common kinds, summarizes, edits and deletes them. SCREENSHOTS=DIR keeps pictures.
#
# Tier: long
# Areas: dashboard
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
trap '"$KUBECTL" delete --ignore-not-found namespace/depot crd/pallets.page.example' EXIT
NS=depot browse objects
