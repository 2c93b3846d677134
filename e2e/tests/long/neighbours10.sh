# Ten boxes behind one line, and an eleventh while it is down.
BOXES=10 . "$ROOT/e2e/tests/neighbours.sh"
