"""hack/api-diff reports kinds, fields and values that api/ lacks, from a made-up module."""

import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES = {
    "scheduling/v1": """
// +genclient
type PriorityClass struct {
	metav1.TypeMeta `json:""`
	metav1.ObjectMeta `json:"metadata"`
	Value int32 `json:"value"`
	Description string `json:"description"`
	PreemptionPolicy *Policy `json:"preemptionPolicy"`
	// +featureGate=Weights
	Weight int32 `json:"weight"`
	cache map[string]int
}
const (
	Never Policy = "Never"
	Sometimes Policy = "Sometimes"
)
""",
    "farming/v1": "// +genclient\ntype Barn struct {\n}\ntype BarnSpec struct {\n}\n",
    "farming/v1beta1": "// +genclient\ntype Silo struct {\n}\n",
}
WANTED = """farming/v1 Barn: new kind
scheduling/v1 PriorityClass.preemptionPolicy: new value "Sometimes"
scheduling/v1 PriorityClass.weight: new field (Weights)
scheduling/v1 PriorityClass.globalDefault: removed field
scheduling/v1 PriorityClassList: removed message
"""

with tempfile.TemporaryDirectory() as cache:
    for package, text in FILES.items():
        folder = Path(cache, "k8s.io/api@v0.99.0", package)
        folder.mkdir(parents=True)
        (folder / "types.go").write_text(text)
    command = [sys.executable, "-B", ROOT / "hack/api-diff", "--modcache", cache, "v0.99.0"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
assert (done.returncode, done.stdout) == (1, WANTED), done
