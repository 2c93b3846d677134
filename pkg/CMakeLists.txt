# The layering, from the foundation up; an arrow never points upward.

# Foundation
katena_component(base LIBS PkgConfig::SODIUM Threads::Threads)
katena_component(pattern DEPS base)
target_link_libraries(katena_pattern PRIVATE PkgConfig::RE2) # its flags are for C++
katena_component(codec DEPS base LIBS PkgConfig::JANSSON PkgConfig::YAML)
katena_component(object DEPS codec pattern LIBS PkgConfig::ZLIB m)
katena_component(cel DEPS object pattern LIBS m)
katena_component(chain DEPS codec LIBS PkgConfig::NETTLE)
if(KATENA_BLS)
  target_link_libraries(katena_chain PRIVATE blst)
endif()

# Core: decides, does no I/O
katena_component(vdf DEPS base LIBS PkgConfig::GMP)
katena_component(state DEPS chain)
katena_component(validator DEPS state vdf)
katena_component(pending DEPS chain)
katena_component(factory DEPS pending validator)
katena_component(consensus DEPS factory state)
katena_component(kind DEPS cel object chain)
katena_component(replay DEPS kind)
katena_component(client DEPS object)
katena_component(scheduler DEPS client)
katena_component(controller DEPS client cel)
katena_compile_schemas(object kind controller)

# Edges: sockets, disk, containers
katena_component(https DEPS base LIBS PkgConfig::CURL)
katena_component(pki DEPS codec LIBS PkgConfig::GNUTLS)
katena_component(blockstore DEPS state LIBS PkgConfig::LMDB)
katena_component(peer DEPS chain LIBS PkgConfig::WEBSOCKETS PkgConfig::OPENSSL)
katena_component(ledger DEPS consensus blockstore)
katena_component(cri DEPS codec LIBS PkgConfig::CURL PkgConfig::NGHTTP2 PkgConfig::PROTOBUF_C)
katena_component(audit DEPS validator)
include(cri/messages.cmake)
katena_component(stream DEPS codec LIBS PkgConfig::ZLIB)
katena_component(dns DEPS client LIBS PkgConfig::LDNS)
katena_component(kubelet DEPS client cri stream dns https)
katena_component(proxy DEPS client LIBS PkgConfig::NFTABLES PkgConfig::MICROHTTPD)
katena_component(ingress DEPS client LIBS PkgConfig::OPENSSL)

# The rooms of the API
katena_component(call DEPS client https kind ledger pki)
katena_component(watch DEPS call)
katena_component(admission DEPS call)
katena_component(request DEPS admission https watch)
katena_component(merge DEPS request replay)
katena_component(cluster DEPS request peer)
katena_embed(cluster bootstrap_rbac api/bootstrap/rbac.json)
katena_component(aggregator DEPS request)
katena_component(http DEPS request aggregator audit cluster stream LIBS PkgConfig::MICROHTTPD PkgConfig::ZLIB)
katena_component(api DEPS http merge)

katena_component(manifest DEPS client)
katena_component(helm DEPS client pki)
katena_component(node DEPS api peer scheduler controller dns kubelet proxy ingress manifest helm https)
