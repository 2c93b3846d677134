// Records a history of requests and checks it with Porcupine, for e2e/lib/linearizability.sh.
module katena/linearizability

go 1.25.0

require github.com/anishathalye/porcupine v1.3.1
