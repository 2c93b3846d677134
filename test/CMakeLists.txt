add_compile_definitions(KATENA_APISERVER) # tests look into the server

# One program per test/unit/<layer>/<component>/test_*.c; see cmake/KatenaComponent.cmake.
get_property(components GLOBAL PROPERTY KATENA_COMPONENTS)
foreach(component ${components})
  katena_unit_tests(${component})
  if(NOT KATENA_SANITIZE) # they would link the same
    katena_check_dependencies(${component})
  endif()
endforeach()
add_test(NAME layers COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/hack/lib/layers.py)
set_tests_properties(layers PROPERTIES LABELS unit)
add_test(NAME lint_members COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_members.py)
add_test(NAME api_diff COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_api_diff.py)
set_tests_properties(lint_members api_diff PROPERTIES LABELS unit)
target_link_options(unit_node_stored_guard PRIVATE -Wl,--wrap=node_query_stored)
target_compile_options(unit_mirror_fencing_model PRIVATE -O2) # its own code visits millions of states
# Only these: a compiler's cache does not know what was compiled with another folder's name.
foreach(program unit_cel_language unit_kind_cases unit_server_pod_updates unit_object_golden)
  target_compile_definitions(${program} PRIVATE KATENA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
endforeach()

# Its server has a certificate of a cluster.
target_link_libraries(unit_https_client PRIVATE katena_pki PkgConfig::MICROHTTPD)

# It says itself which names are generated.
target_link_options(unit_server_generated PRIVATE -Wl,--wrap=rand_suffix)

# It lets a write end without the confirmation of a quorum.
target_link_options(unit_server_verbs PRIVATE -Wl,--wrap=ledger_submit)

# It lets single kinds of writes fail.
target_link_options(unit_ledger_failing_disk PRIVATE -Wl,--wrap=blockstore_rewind,--wrap=blockstore_put_staged)

# It lets single syncs fail; see sync_record.h.
target_link_options(unit_replication_passes PRIVATE -Wl,--wrap=fsync,--wrap=fdatasync,--wrap=syncfs)

# It has a runtime in memory, and lets single requests fail.
target_link_options(unit_kubelet_crashes PRIVATE
  -Wl,--wrap=cri_connect,--wrap=cri_disconnect,--wrap=cri_abort,--wrap=client_patch,--wrap=client_delete)

# It counts what lists read.
target_link_options(unit_server_watch PRIVATE -Wl,--wrap=ledger_store_ops)

# It needs no DRBD, and lets unmounts fail.
target_link_options(unit_mirror_replica PRIVATE -Wl,--wrap=drbd_create_metadata,--wrap=drbd_resize,--wrap=umount2)

# It is linked as katena is, with a library of its own. With a sanitizer nothing is loaded late.
if(NOT KATENA_SANITIZE)
  add_library(deferred_library SHARED unit/lib/deferred/deferred_library.c)
  add_library(deferred_caller OBJECT unit/lib/deferred/test_deferred.c)
  target_include_directories(deferred_caller PRIVATE lib)
  target_link_libraries(deferred_caller PUBLIC deferred_library PkgConfig::CMOCKA)
  add_executable(unit_deferred)
  target_link_libraries(unit_deferred PRIVATE deferred_caller)
  katena_defer(unit_deferred CALLERS deferred_caller LIBRARIES $<TARGET_FILE:deferred_library>)
  add_test(NAME unit_deferred COMMAND unit_deferred)
  set_tests_properties(unit_deferred PROPERTIES LABELS "unit;unsanitized" TIMEOUT 300)
endif()

if(KATENA_BLS)
  target_link_libraries(unit_chain_vote_aggregate PRIVATE blst) # for keys that bls.h does not make
endif()

# Components joined through the API over a real ledger.
file(GLOB integration_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/integration/test_*.c)
foreach(source ${integration_sources})
  get_filename_component(stem ${source} NAME_WE)
  string(REGEX REPLACE "^test_" "integration_" program ${stem})
  katena_test_program(${program} ${source})
  target_link_libraries(${program} PRIVATE katena_server katena_controller katena_scheduler katena_proxy katena_kubelet)
  set_tests_properties(${program} PROPERTIES LABELS integration TIMEOUT 300)
endforeach()

# It holds requests up until a chain switch has begun.
target_link_options(integration_switch_reads PRIVATE -Wl,--wrap=api_handle)
target_link_libraries(integration_switch_reads PRIVATE katena_manifest)
# What test/lib/backup_files.h and backup_node.h replace.
foreach(part targets rounds restore service)
  target_link_libraries(integration_backup_${part} PRIVATE katena_backup)
  target_link_options(integration_backup_${part} PRIVATE -Wl,--wrap=fsync,--wrap=fdatasync,--wrap=syncfs,--wrap=target_folder)
endforeach()
foreach(part rounds restore service)
  target_link_options(integration_backup_${part} PRIVATE -Wl,--wrap=cri_connect,--wrap=cri_disconnect,--wrap=cri_abort
    -Wl,--wrap=subprocess_find,--wrap=subprocess_run,--wrap=pod_freeze,--wrap=pod_thaw,--wrap=disk_reserve_lacking)
endforeach()
target_link_options(integration_backup_rounds PRIVATE -Wl,--wrap=rotation_compromised,--wrap=pki_compromised_generation)
target_link_options(integration_backup_service PRIVATE -Wl,--wrap=http_peer_rpc_dial)
foreach(part objects permissions claims pods)
  target_link_libraries(integration_undo_${part} PRIVATE katena_undo)
  target_link_options(integration_undo_${part} PRIVATE -Wl,--wrap=undo_pause)
endforeach()
target_link_libraries(integration_replica_removal PRIVATE katena_replication katena_mirror)
target_link_options(integration_replica_removal PRIVATE
  -Wl,--wrap=mirror_prepare_host,--wrap=mirror_update_network,--wrap=drbd_read,--wrap=drbd_down)
target_link_libraries(integration_retention PRIVATE katena_replication katena_health)
target_link_libraries(integration_rebind PRIVATE katena_replication)
target_link_options(integration_watchdog PRIVATE -Wl,--wrap=http_stream_begin)
target_link_libraries(integration_watchdog PRIVATE katena_ipc_client)
target_link_options(integration_rebind PRIVATE -Wl,--wrap=rebind_decide) # for its crashes
target_link_libraries(integration_replay_mirror PRIVATE katena_mirror)
target_link_libraries(integration_mirroring PRIVATE katena_mirror)
foreach(program integration_agent_feeds integration_agent_relay integration_agent_sessions integration_agent_values) # see agents_fixture.h
  target_link_options(${program} PRIVATE
    -Wl,--wrap=api_partition_view,--wrap=api_majority_is_current,--wrap=api_partition_is_behind,--wrap=merge_gate_is_open)
endforeach()
foreach(program integration_link_anchors integration_link_exports) # see links_fixture.h
  target_link_libraries(${program} PRIVATE katena_links)
  target_link_options(${program} PRIVATE
    -Wl,--wrap=anchor_is_due,--wrap=anchor_append,--wrap=anchor_add_receipt,--wrap=ledger_reach,--wrap=ledger_on_final
    -Wl,--wrap=ledger_tx_status,--wrap=https_do,--wrap=links_link_pass,--wrap=links_subscription_pass)
endforeach()
target_link_options(integration_link_exports PRIVATE -Wl,--wrap=ledger_level)
target_link_options(integration_link_anchors PRIVATE -Wl,--wrap=links_sleep,--wrap=peer_rpc_ask_json)
target_link_libraries(integration_migration PRIVATE katena_migration)
file(STRINGS lib/migration_fixture.h wraps REGEX "^WRAP")
list(TRANSFORM wraps REPLACE "^WRAP\\([^,]+, ([a-z0-9_]+),.*" "-Wl,--wrap=\\1")
target_link_options(integration_migration PRIVATE ${wraps})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS lib/migration_fixture.h)
target_link_options(integration_trash PRIVATE -Wl,--wrap=fsync) # for its crashes

# What the thread sanitizer looks at.
get_property(threaded DIRECTORY PROPERTY TESTS)
list(FILTER threaded INCLUDE REGEX
  "^(unit_(ledger|rebalance|blob|blockstore|server|context|https|controller|client|helpers|quarantine|reconcile|stream|peer|mux|ipc_client|node|kubelet|volume|replication|backup|proxy|dns|leader_election|scheduler|alert)_|unit_base_(deadline|thread|keyed)|unit_cri_grpc|integration_(retention|trash|webhooks|switch_))")
list(REMOVE_ITEM threaded unit_ledger_damaged_start) # LMDB reads out of bounds there, which a sanitizer reports
list(REMOVE_ITEM threaded unit_kubelet_deadlock) # its children start threads, which that does not support
set_property(TEST unit_ledger_damaged_start APPEND PROPERTY LABELS crash)
set_property(TEST ${threaded} APPEND PROPERTY LABELS threads)
# These take minutes there: some go through each place of a crash, others run containers or send many packets.
katena_label_tests("^unit_(ledger_recovery|blockstore_(rewind|blocklog|power)|kubelet_(kubelet|streams)|proxy_packets|dns_dns)$" slow-threads)
list(FILTER threaded INCLUDE REGEX
  "^(unit_(mux|ipc_client|kubelet|volume|replication|backup|proxy|dns|leader_election|scheduler|alert)_|integration_(retention|trash|webhooks))")
set_property(TEST ${threaded} APPEND PROPERTY ENVIRONMENT_MODIFICATION
  TSAN_OPTIONS=path_list_append:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan-jansson.supp)

# The simulator: the core under a virtual clock.
file(GLOB sim_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sim/*.c)
if(sim_sources)
  add_executable(simulator ${sim_sources})
  target_include_directories(simulator PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
  target_link_libraries(simulator PRIVATE katena_consensus)
  add_test(NAME simulator COMMAND simulator)
  set_tests_properties(simulator PROPERTIES LABELS sim TIMEOUT 600)
endif()

# The network simulator: the consensus of many nodes. Each mutation breaks one rule, and has to be noticed.
file(GLOB netsim_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sim/net/*.c)
list(FILTER netsim_sources EXCLUDE REGEX net_main)
add_library(katena_netsim STATIC EXCLUDE_FROM_ALL ${netsim_sources})
target_include_directories(katena_netsim PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/sim/net)
target_link_libraries(katena_netsim PUBLIC katena_consensus)
add_executable(netsim sim/net/net_main.c)
target_link_libraries(netsim PRIVATE katena_netsim)
add_test(NAME netsim COMMAND netsim --seeds 1000)
add_test(NAME netsim_signed COMMAND netsim --seed 5001 --seeds 10 --sign)
set_tests_properties(netsim netsim_signed PROPERTIES LABELS sim TIMEOUT 900)
function(netsim_mutation name noticed)
  add_test(NAME netsim_mutate_${name} COMMAND netsim --seeds 500 --mutate ${name})
  set_tests_properties(netsim_mutate_${name} PROPERTIES LABELS sim TIMEOUT 300
    PASS_REGULAR_EXPRESSION "violated: ${noticed}")
endfunction()
netsim_mutation(double-vote "an honest node contradicts itself")
netsim_mutation(quorum-minus-one "two conflicting blocks are final")
netsim_mutation(quorum-all "a connected quorum does not finalize")
netsim_mutation(forget-lock "an honest node contradicts itself")
netsim_mutation(drop-orphans "an answered transaction is lost")
netsim_mutation(own-branch "the healed network does not converge")
netsim_mutation(wait-for-quorum "a live node does not include")
netsim_mutation(change-at-once "two conflicting blocks are final")
netsim_mutation(restless "an idle network goes on talking")

# The cluster simulator: the core that ships, of many nodes, in a world of its own.
file(GLOB clustersim_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sim/cluster/*.c)
add_executable(clustersim ${clustersim_sources} ${PROJECT_SOURCE_DIR}/pkg/node/clock_plan.c)
target_include_directories(clustersim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/pkg)
target_link_libraries(clustersim PRIVATE katena_consensus m ${CMAKE_DL_LIBS})
set_target_properties(clustersim PROPERTIES ENABLE_EXPORTS ON) # for the cores of earlier releases
add_test(NAME clustersim COMMAND clustersim --seeds 40)
add_test(NAME clustersim_changing_sides COMMAND clustersim --far --seed 10 --seeds 1)
add_test(NAME clustersim_relayed_rejection COMMAND clustersim --seed 379 --seeds 1)
add_test(NAME clustersim_random COMMAND clustersim --seeds 0 --random 8)
set_tests_properties(clustersim clustersim_changing_sides clustersim_relayed_rejection clustersim_random
  PROPERTIES LABELS sim TIMEOUT 600)
set(long_timeout 3600) # they get the processors that the other long suites leave
foreach(first 41 281 521 761) # a thousand together, side by side
  add_test(NAME clustersim_from_${first} COMMAND clustersim --seed ${first} --seeds 240)
  set_tests_properties(clustersim_from_${first} PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
endforeach()
foreach(manner far starved lost back committee witness)
  add_test(NAME clustersim_${manner} COMMAND clustersim --${manner} --seeds 6)
  set_tests_properties(clustersim_${manner} PROPERTIES LABELS sim TIMEOUT 600)
  add_test(NAME clustersim_${manner}_more COMMAND clustersim --${manner} --seed 7 --seeds 54)
  set_tests_properties(clustersim_${manner}_more PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
endforeach()
add_test(NAME clustersim_hosts COMMAND clustersim --hosts --seeds 12)
set_tests_properties(clustersim_hosts PROPERTIES LABELS sim TIMEOUT 600)
add_test(NAME clustersim_hosts_more COMMAND clustersim --hosts --seed 13 --seeds 988)
set_tests_properties(clustersim_hosts_more PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
add_test(NAME clustersim_programs COMMAND clustersim --programs --seeds 20)
set_tests_properties(clustersim_programs PROPERTIES LABELS sim TIMEOUT 600)
foreach(first 21 266 511 756)
  add_test(NAME clustersim_programs_from_${first} COMMAND clustersim --programs --seed ${first} --seeds 245)
  set_tests_properties(clustersim_programs_from_${first} PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
endforeach()
foreach(manner far starved lost back committee witness)
  add_test(NAME clustersim_programs_${manner} COMMAND clustersim --programs --${manner} --seeds 30)
  set_tests_properties(clustersim_programs_${manner} PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
endforeach()
function(clustersim_mutation name noticed)
  add_test(NAME clustersim_mutate_${name} COMMAND clustersim --seeds 60 --mutate ${name} --until ${noticed} ${ARGN})
  set_tests_properties(clustersim_mutate_${name} PROPERTIES LABELS sim TIMEOUT 300
    PASS_REGULAR_EXPRESSION "violated: ${noticed}")
endfunction()
clustersim_mutation(drop-orphans "an answered transaction is lost")
clustersim_mutation(report-nothing "an answered transaction is lost")
clustersim_mutation(early-durable "an answered transaction is lost")
clustersim_mutation(false-have "an answer came before its block was durable")
clustersim_mutation(lose-have "a live node does not answer")
clustersim_mutation(deaf "a live node does not answer")
clustersim_mutation(forged-votes "two conflicting blocks are final")
clustersim_mutation(lose-votes "a connected quorum does not finalize")
clustersim_mutation(old-record "an honest node contradicts itself")
clustersim_mutation(no-index "a transaction is twice in a chain")
clustersim_mutation(rotten-state "a state is not what its block says")
clustersim_mutation(stuck-branch "the healed network does not converge")
clustersim_mutation(lose-tx "a calm network answers late")
clustersim_mutation(restless "an idle network is not silent")
clustersim_mutation(impatient "a slow network does not finalize" --far --nodes 3)
clustersim_mutation(no-claim "the majority's branch does not prevail" --witness --phases 1)
clustersim_mutation(unstaged "a program's write is acknowledged before it is final" --programs)
clustersim_mutation(show-staged "a program's write was shown and then rolled back" --programs)
clustersim_mutation(local-read "a program's read misses an acknowledged write" --programs)
clustersim_mutation(hasty "a node goes on alone before it has tried to reach the others" --programs)
clustersim_mutation(never-final "a person's write is acknowledged before it is final" --programs)
clustersim_mutation(no-recovery "an honest node contradicts itself" --hosts --nodes 3)
clustersim_mutation(silent-disk "a healthy node makes no progress" --hosts --nodes 2)
clustersim_mutation(own-clock "a healthy node makes no progress" --hosts --nodes 2)
clustersim_mutation(no-eviction "the survivor's memory grows" --hosts --nodes 2)
clustersim_mutation(ask-again "the healed network does not converge")
foreach(release FIRST THIRD NEWEST)
  string(TOLOWER clustersim_mixed_${release} name)
  set(mixed ${CMAKE_CURRENT_SOURCE_DIR}/sim/cluster/mixed.sh $<TARGET_FILE:clustersim> ${release})
  add_test(NAME ${name} COMMAND ${mixed} --seeds 12)
  set_tests_properties(${name} PROPERTIES LABELS sim TIMEOUT 600)
  add_test(NAME ${name}_more COMMAND ${mixed} --seed 13 --seeds 48)
  set_tests_properties(${name}_more PROPERTIES LABELS "sim;long" TIMEOUT ${long_timeout})
endforeach()
add_test(NAME clustersim_mutate_early-level
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sim/cluster/mixed.sh $<TARGET_FILE:clustersim> FIRST --seeds 60 --mutate early-level)
set_tests_properties(clustersim_mutate_early-level PROPERTIES LABELS sim TIMEOUT 300
  PASS_REGULAR_EXPRESSION "violated: an honest node is blamed.*others have taken")

# The gossip simulator: the core and the overlay of up to 1,024 servers.
add_subdirectory(sim/gossip)

# The workload simulator: whole nodes on fibers, which sanitizers cannot follow.
if(NOT KATENA_SANITIZE)
  add_subdirectory(sim/workloads)
  add_subdirectory(sim/pool)
endif()

# Clusters that add up votes, and what else needs the library for it.
add_test(NAME clustersim_aggregates COMMAND clustersim --aggregates --seed 11)
add_test(NAME clustersim_aggregates_liars COMMAND clustersim --aggregates --nodes 50 --seed 7 --phases 1)
set_tests_properties(clustersim_aggregates clustersim_aggregates_liars PROPERTIES LABELS sim TIMEOUT 600)
if(NOT KATENA_BLS)
  set_tests_properties(clustersim_aggregates clustersim_aggregates_liars PROPERTIES DISABLED ON)
endif()
katena_label_tests("^(unit_chain_vote_aggregate|unit_validator_registry|unit_ledger_aggregates|clustersim_aggregates.*)$" bls)

# The model of finality, for Debian's spin.
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/model)
add_test(NAME finality_model COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/model/run.sh ${CMAKE_CURRENT_BINARY_DIR}/model)
set_tests_properties(finality_model PROPERTIES LABELS "sim;tool=spin" TIMEOUT 600 SKIP_RETURN_CODE 77)

# Verdicts on certificates, beside those of Go.
add_executable(x509_compare x509/compare.c)
target_link_libraries(x509_compare PRIVATE katena_https)
add_test(NAME x509_beside_go COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/x509/run.sh $<TARGET_FILE:x509_compare>)
set_tests_properties(x509_beside_go PROPERTIES LABELS "unit;long;release;area=security" TIMEOUT ${long_timeout})

# The ingress with more random objects, and with haproxy 3.
add_test(NAME ingress_random_more COMMAND unit_ingress_random)
add_test(NAME ingress_random_haproxy3 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/haproxy/newer.sh $<TARGET_FILE:unit_ingress_random>)
add_test(NAME ingress_text_haproxy3 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/haproxy/newer.sh $<TARGET_FILE:unit_ingress_haproxy_text>)
set_tests_properties(ingress_random_more ingress_random_haproxy3 ingress_text_haproxy3 PROPERTIES
  ENVIRONMENT ROUNDS=500 SKIP_RETURN_CODE 77 LABELS "unit;long;area=ingress" TIMEOUT ${long_timeout})
katena_label_tests("_haproxy3$" release)

add_test(NAME billing_histories_more COMMAND unit_billing_histories)
set_tests_properties(billing_histories_more PROPERTIES
  ENVIRONMENT ALL_HISTORIES=1 LABELS "unit;long;area=billing" TIMEOUT ${long_timeout})

# The papers' tables and figures; hack/paper runs it.
file(GLOB paper_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/paper/*.c)
add_executable(paper ${paper_sources})
target_include_directories(paper PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(paper PRIVATE katena_netsim katena_vdf katena_rebalance katena_leader_election katena_migration m)
target_link_options(paper PRIVATE -Wl,--wrap=thread_parallel_for,--wrap=peer_rpc_ask_json,--wrap=peer_rpc_write_json) # fleet_gather.c
add_test(NAME paper_plans COMMAND paper plans 100 1)
add_test(NAME paper_plans_1000 COMMAND paper plans)
set_tests_properties(paper_plans PROPERTIES LABELS sim TIMEOUT 300)
set_tests_properties(paper_plans_1000 PROPERTIES LABELS "sim;long" TIMEOUT 900)
foreach(part table1 table2 table3 figure7 figure9 figure12)
  add_test(NAME paper_${part} COMMAND paper ${part})
  set_tests_properties(paper_${part} PROPERTIES LABELS sim TIMEOUT 300)
endforeach()

# Fuzz targets: with the fuzz preset real libFuzzer programs; otherwise each replays its corpus as a test.
file(GLOB fuzz_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/fuzz_*.c)
foreach(source ${fuzz_sources})
  get_filename_component(program ${source} NAME_WE)
  string(REGEX REPLACE "^fuzz_([a-z]+)_.*$" "\\1" component ${program})
  if(KATENA_FUZZ)
    add_executable(${program} ${source})
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(${program} ${source} ${CMAKE_CURRENT_SOURCE_DIR}/lib/fuzz_replay.c)
  endif()
  target_include_directories(${program} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
  target_link_libraries(${program} PRIVATE katena_${component} PkgConfig::CMOCKA)
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${program})
  if(KATENA_FUZZ)
    # An input that breaks a target is kept, and tried first from then on. By default libFuzzer would
    # report it with 77, which means "skipped" here.
    set(new ${CMAKE_CURRENT_BINARY_DIR}/new_${program})
    set(found ${CMAKE_CURRENT_BINARY_DIR}/found_${program})
    file(MAKE_DIRECTORY ${new} ${found})
    add_test(NAME ${program}
      COMMAND ${program} -max_total_time=10 -timeout=10 -error_exitcode=1 -artifact_prefix=${found}/
              ${new} ${found} ${corpus})
  else()
    add_test(NAME ${program} COMMAND ${program} ${corpus})
  endif()
  set_tests_properties(${program} PROPERTIES LABELS fuzz TIMEOUT 120 SKIP_RETURN_CODE 77 REQUIRED_FILES ${source})
  list(APPEND fuzz_programs ${program})
endforeach()
add_custom_target(fuzz_programs DEPENDS ${fuzz_programs})

# The load of hack/bench.
file(GLOB bench_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/bench/*.c)
add_executable(load ${bench_sources})
target_link_libraries(load PRIVATE katena_base PkgConfig::GNUTLS)
add_executable(cri_bench bench/cri/cri_bench.c)
target_link_libraries(cri_bench PRIVATE katena_kubelet)
add_executable(core_bench bench/core/core_bench.c)
target_include_directories(core_bench PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(core_bench PRIVATE katena_consensus)
add_executable(certificate_bench bench/core/certificate_bench.c)
target_link_libraries(certificate_bench PRIVATE katena_chain)

# What a connection between peers costs; run by hand.
add_executable(bench_peer bench/peer/bench_peer.c)
target_include_directories(bench_peer PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(bench_peer PRIVATE katena_peer)

# Kills a writing node in a loop; `crash_ledger 1000` for a long run.
add_executable(crash_ledger crash/crash_ledger.c)
target_include_directories(crash_ledger PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(crash_ledger PRIVATE katena_ledger)
add_test(NAME crash_ledger COMMAND crash_ledger 20)
set_tests_properties(crash_ledger PROPERTIES LABELS crash TIMEOUT 300)
add_executable(crash_store crash/crash_store.c)
target_include_directories(crash_store PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(crash_store PRIVATE katena_blockstore)
add_test(NAME crash_store COMMAND crash_store 20)
set_tests_properties(crash_store PROPERTIES LABELS crash TIMEOUT 300)

# katena chain, on a small chain.
add_executable(make_chain chain/make_chain.c)
target_include_directories(make_chain PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(make_chain PRIVATE katena_ledger)
add_test(NAME chain_command COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/chain/run.sh $<TARGET_FILE:katena> $<TARGET_FILE:make_chain>)
set_tests_properties(chain_command PROPERTIES LABELS unit TIMEOUT 60)

# Help, completion, colour, progress and -o json.
add_test(NAME command_line
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/cli/run.py $<TARGET_FILE:katena> $<TARGET_FILE:make_chain>)
set_tests_properties(command_line PROPERTIES LABELS "unit;tool=shells" TIMEOUT 900)

# What the build refuses of api/.
add_test(NAME schemas_rules COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/schemas/rules.sh
  ${CMAKE_SOURCE_DIR}/cmake/compile_schemas.py ${CMAKE_SOURCE_DIR}/api)
set_tests_properties(schemas_rules PROPERTIES LABELS unit TIMEOUT 60)

# For clusters of different versions (e2e/tests/install/versions.sh).
katena_newer_program(katena_newer ${CMAKE_CURRENT_SOURCE_DIR}/newer)

# The numbers of the binary, the package and the changelog.
add_test(NAME ci_version COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/ci/version.sh $<TARGET_FILE:katena>)
set_tests_properties(ci_version PROPERTIES LABELS unit TIMEOUT 60)

if(NOT KATENA_SANITIZE AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
  add_test(NAME ci_hardening COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/ci/hardening.sh $<TARGET_FILE:katena>)
  set_tests_properties(ci_hardening PROPERTIES LABELS unit TIMEOUT 60)
endif()

# The generated pages of docs/reference must say what the binary, crd/ and the metrics' declarations say.
add_test(NAME docs_reference
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/hack/gen-reference --check --katena $<TARGET_FILE:katena>)
set_tests_properties(docs_reference PROPERTIES LABELS unit TIMEOUT 60)

# That the checks of end-to-end tests can fail, and where CRIU's source comes from.
foreach(script checks criu)
  add_test(NAME ci_${script} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/ci/${script}.sh)
  set_tests_properties(ci_${script} PROPERTIES LABELS unit TIMEOUT 300)
endforeach()

# The runner of hack/test, its mutations, and the lint for retired words.
foreach(script runner mutations words)
  add_test(NAME ci_${script} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/ci/test_${script}.py)
  set_tests_properties(ci_${script} PROPERTIES LABELS unit TIMEOUT 300)
endforeach()

# What a durable commit costs; run by hand.
add_executable(bench_commit commit/bench_commit.c)
target_include_directories(bench_commit PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(bench_commit PRIVATE katena_ledger)

# What a request costs in the verbs, without HTTP; run by hand.
add_executable(bench_verbs bench/verbs/bench_verbs.c)
target_include_directories(bench_verbs PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(bench_verbs PRIVATE katena_server PkgConfig::CMOCKA)

# Scheduling by itself, for hack/bench --scale.
add_executable(bench_scheduler bench/scale/bench_scheduler.c)
target_include_directories(bench_scheduler PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/lib)
target_link_libraries(bench_scheduler PRIVATE katena_server katena_scheduler PkgConfig::CMOCKA)

# What only takes time under the sanitizers, since it reaches no further code; and what they would report on purpose.
katena_label_tests("^(netsim|clustersim_|paper_table3|finality_model|ci_|crash_|unit_ledger_damaged_start$)" unsanitized)
katena_label_tests("^(simulator|netsim|clustersim|finality_model|paper_(table|figure)|crash_)" area=consensus)
katena_label_tests("^paper_plans" area=migration)

# These take too long for every run of CI.
katena_label_tests("^(command_line|ci_runner|finality_model|netsim|paper_(figure12|table3))$" full)
katena_label_tests("^clustersim(_(back|committee|lost|mixed_[a-z]+|programs|random|witness))?$" full)
