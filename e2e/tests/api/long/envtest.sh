# controller-runtime's own suites, unchanged, and test/envtest, against the stand-ins of `katena envtest`.
# PACKAGES names some of the suites; KEEP_LOGS a directory for their output.
#
# Tier: release
# Areas: api
# Tools: controller-runtime
suites=$TOOLS/controller-runtime
ln -s "$KUBECTL" kubectl
KUBEBUILDER_ASSETS=$(PATH=$TEST_DIR:$PATH "$KATENA" envtest assets)
export KUBEBUILDER_ASSETS TMPDIR=$TEST_DIR/tmp XDG_CACHE_HOME=$TEST_DIR/cache
export KUBEBUILDER_CONTROLPLANE_START_TIMEOUT=2m KUBEBUILDER_CONTROLPLANE_STOP_TIMEOUT=2m
mkdir tmp

"$suites/operator.test"

# Their specs wait for a second by default, which a busy machine may exceed.
export GOMEGA_DEFAULT_EVENTUALLY_TIMEOUT=30s
failed=()

# run_specs PACKAGE LOG [OPTION...]
run_specs() {
    (cd "$suites/source/pkg/$1" && env -u KUBECONFIG "$suites/${1##*/}.test" -ginkgo.no-color "${@:3}") >"$2" 2>&1 &&
        grep -qE '^SUCCESS! -- [1-9]' "$2" || failed+=("$1")
    grep -aE -A8 '^ *\[(FAILED|PANICKED)\]|^panic:' "$2" | cut -c1-300 | head -100 || true
    echo "$1: $(grep -aE '^(SUCCESS|FAIL)! --' "$2")"
}

for package in ${PACKAGES:-$(cat "$suites/packages")}; do
    if [ "$package" = cache ]; then
        # These expect that an informer which they have just started has no answer yet. On a busy machine it may have one.
        run_specs cache cancelled.log -ginkgo.focus cancelled -ginkgo.flake-attempts 5
        run_specs cache cache.log -ginkgo.skip cancelled
    else
        run_specs "$package" "${package##*/}.log"
    fi
done
[ -z "${KEEP_LOGS:-}" ] || cp ./*.log "$KEEP_LOGS"
check_equal "${failed[*]}" ""
