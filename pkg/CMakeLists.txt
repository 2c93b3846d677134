# The components, from the lowest layer up. Each uses only those before it.

# Libraries that know nothing of Kubernetes or the chain
katena_component(lib/base LIBS PkgConfig::SODIUM Threads::Threads)
katena_component(lib/pattern DEPS base)
target_link_libraries(katena_pattern PRIVATE PkgConfig::RE2) # its flags are for C++
katena_component(lib/sandbox DEPS base LIBS PkgConfig::SECCOMP)
katena_component(lib/codec DEPS base LIBS PkgConfig::JANSSON PkgConfig::YAML)
katena_component(lib/mux DEPS codec LIBS PkgConfig::ZLIB)
katena_component(lib/https DEPS mux LIBS PkgConfig::CURL PkgConfig::GNUTLS)
katena_component(lib/pack DEPS codec LIBS PkgConfig::ZSTD PkgConfig::SECCOMP)
katena_component(lib/blob DEPS pack LIBS PkgConfig::NETTLE)
katena_component(lib/ipc DEPS codec)
katena_component(lib/pki DEPS codec LIBS PkgConfig::GNUTLS)
katena_component(lib/stream DEPS codec LIBS PkgConfig::ZLIB)

# The replicated datastore: chain, consensus, storage and peers
katena_component(ledger/chain DEPS codec LIBS PkgConfig::NETTLE)
if(KATENA_BLS)
  target_link_libraries(katena_chain PRIVATE blst)
endif()
katena_component(ledger/vdf DEPS base LIBS PkgConfig::GMP)
katena_component(ledger/state DEPS chain)
katena_component(ledger/lock DEPS chain)
katena_component(ledger/validator DEPS lock state vdf)
katena_component(ledger/pending DEPS chain)
katena_component(ledger/factory DEPS pending validator)
katena_component(ledger/gossip DEPS chain)
katena_component(ledger/consensus DEPS factory state gossip)
katena_component(ledger/blockstore DEPS state LIBS PkgConfig::LMDB)
katena_component(ledger/peer DEPS chain gossip sandbox LIBS PkgConfig::WEBSOCKETS PkgConfig::OPENSSL PkgConfig::ZSTD)
katena_component(ledger/ledger DEPS consensus blockstore)

# Kubernetes objects, their rules, and the client that components use
katena_component(kube/object DEPS codec pattern LIBS PkgConfig::ZSTD m)
katena_component(kube/cel DEPS object pattern LIBS m)
katena_component(kube/kind DEPS cel object chain)
katena_component(kube/client DEPS object)
katena_component(kube/helpers DEPS client)
katena_component(kube/ipc_client DEPS client ipc)
katena_component(kube/quarantine DEPS client)
katena_component(kube/reconcile DEPS quarantine)

# Networking of pods and Services
katena_component(net/host DEPS codec)
katena_component(net/dns DEPS helpers pattern sandbox LIBS PkgConfig::LDNS)
katena_component(net/extdns DEPS dns peer reconcile)
katena_component(net/proxy DEPS dns helpers host reconcile LIBS PkgConfig::NFTABLES)
target_link_options(katena_proxy INTERFACE # see nft.c
  LINKER:--undefined=mnl_socket_recvfrom,--export-dynamic-symbol=mnl_socket_recvfrom)
katena_component(net/netcheck DEPS blob proxy)
katena_component(net/vip DEPS helpers)
katena_component(net/ingress DEPS helpers https reconcile LIBS PkgConfig::OPENSSL PkgConfig::PCRE2 PkgConfig::PSL)
katena_embed(ingress ingress_filters_lua pkg/net/ingress/haproxy_filters.lua)

# Scheduler and controllers
katena_component(control/scheduler DEPS cel helpers quarantine)
katena_component(control/controller DEPS cel reconcile scheduler)
katena_compile_schemas(object kind controller)
katena_component(control/leader_election DEPS blob controller https)
katena_component(control/witness DEPS blob controller https ingress ledger)
katena_component(control/rebalance DEPS blob controller ledger)
katena_component(control/reputation DEPS controller)
katena_component(control/volume_snapshot DEPS reconcile)
katena_component(control/sleep DEPS blob controller proxy sandbox)
katena_component(control/helm DEPS cel pki helpers reconcile LIBS PkgConfig::ZLIB)
katena_component(control/manifest DEPS blob reconcile)

# The container runtime and its images
katena_component(runtime/cgroup DEPS client)
katena_component(runtime/cri DEPS cgroup codec pack pattern LIBS PkgConfig::NGHTTP2 PkgConfig::PROTOBUF_C PkgConfig::ZLIB)
include(runtime/cri/messages.cmake)
katena_component(runtime/image DEPS blob client cri)

# Volumes
katena_component(storage/volume DEPS blob cgroup cri pack pki helpers reconcile)
katena_component(storage/replication DEPS blob volume)
katena_component(storage/mirror DEPS proxy replication)
katena_component(storage/share DEPS mirror)

# What runs the pods of a node
katena_component(agent/hardware DEPS reconcile LIBS PkgConfig::ZLIB)
katena_component(agent/kubelet DEPS blob image cri stream dns host https volume quarantine)
katena_component(agent/migration DEPS kubelet)
katena_component(agent/uplink DEPS helpers mux quarantine stream)

# The API server
katena_component(apiserver/renewal DEPS chain)
katena_component(apiserver/replay DEPS kind helpers)
katena_component(apiserver/fairness DEPS validator)
katena_component(apiserver/audit DEPS validator)
katena_component(apiserver/context DEPS https kind ledger pki renewal helpers)
katena_component(apiserver/watch DEPS context)
katena_component(apiserver/admission DEPS context helm ingress mirror)
katena_component(apiserver/request DEPS admission https peer watch)
katena_component(apiserver/merge DEPS helm reconcile request replay)
katena_component(apiserver/cluster DEPS request blob peer kubelet reconcile)
katena_embed(cluster bootstrap_rbac api/bootstrap/rbac.json)
katena_embed_folder(cluster bootstrap_controllers api/bootstrap/controllers)
katena_embed(cluster bootstrap_flowcontrol api/bootstrap/flowcontrol.json)
katena_embed(cluster bootstrap_traefik deploy/middleware-crd.yaml)
katena_component(apiserver/aggregator DEPS request)
katena_component(apiserver/agents DEPS request audit image mux peer reconcile)
katena_component(apiserver/sessions DEPS context blob)
katena_component(apiserver/http DEPS request agents blob aggregator audit fairness cluster sessions stream LIBS PkgConfig::MICROHTTPD PkgConfig::ZLIB)
katena_component(apiserver/server DEPS http merge)

# What the API server serves besides the Kubernetes API (apiserver/http/extension.h)
katena_component(feature/usage DEPS context blob cgroup)
katena_component(feature/history DEPS http)
katena_component(feature/undo DEPS history helm replay replication)
katena_component(feature/health DEPS history ingress manifest volume)
katena_component(feature/billing DEPS cgroup controller health)
katena_component(feature/diagnosis DEPS usage health undo)
katena_component(feature/dashboard DEPS diagnosis usage health)
include(feature/dashboard/files.cmake)
katena_component(feature/links DEPS http blob controller manifest)
katena_component(feature/features DEPS billing dashboard links)

# Operations
katena_component(ops/alert DEPS diagnosis)
katena_component(ops/backup DEPS history https image ledger pack volume LIBS PkgConfig::NETTLE PkgConfig::ZLIB)
katena_component(ops/import DEPS backup dns ingress pack volume)
katena_component(ops/autoupgrade DEPS blob reconcile)
katena_component(ops/envtest DEPS server features controller scheduler LIBS PkgConfig::MICROHTTPD)

# The node, which starts and connects all other components
katena_component(node DEPS server features alert replication share autoupgrade import leader_election witness rebalance sleep reputation volume_snapshot backup peer scheduler controller dns extdns hardware kubelet migration uplink ipc_client proxy netcheck vip ingress manifest helm https)
