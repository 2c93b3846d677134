# controller-runtime's own suites, unchanged, and test/envtest, against the stand-ins of `katena envtest`.
# PACKAGES names some of the suites; KEEP_LOGS a directory for their output.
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
for package in ${PACKAGES:-$(cat "$suites/packages")}; do
    log=$TEST_DIR/${package##*/}.log
    (cd "$suites/source/pkg/$package" && env -u KUBECONFIG "$suites/${package##*/}.test" -ginkgo.no-color) >"$log" 2>&1 &&
        grep -qE '^SUCCESS! -- [1-9]' "$log" || failed+=("$package")
    grep -aE -A8 '^ *\[(FAILED|PANICKED)\]|^panic:' "$log" | cut -c1-300 | head -100 || true
    echo "$package: $(grep -aE '^(SUCCESS|FAIL)! --' "$log")"
done
[ -z "${KEEP_LOGS:-}" ] || cp ./*.log "$KEEP_LOGS"
check_equal "${failed[*]}" ""
