# More objects than in ../fill.sh, as large as the API accepts. FILL_CASES=0 takes every list and string of api/, and hours (E2E_LIMIT).
#
# Tier: long
# Areas: api
. "$ROOT/e2e/lib/fill.sh"
fill "${FILL_CASES:-80}" 2900000
