# The whole dependency graph on one page: the wings in their order, and in each wing its modules. A new edge is a one-line change here.
# Every module may use lib/base. cmake/PgherdModule.cmake explains the words.

pgherd_wing(lib)
pgherd_module(NAME lib/base SYNCHRONOUS HOT THIRD_PARTY fmt)
pgherd_module(NAME lib/version PURE)
pgherd_module(NAME lib/command_line PURE)
pgherd_module(NAME lib/json PURE HOT THIRD_PARTY json HIDDEN yaml)
pgherd_module(NAME lib/metrics PURE)
pgherd_module(NAME lib/ports PURE)
pgherd_module(NAME lib/eventloop HOT DEPS lib/ports THIRD_PARTY asio)
pgherd_module(NAME lib/http HOT DEPS lib/ports lib/eventloop THIRD_PARTY openssl)
pgherd_module(NAME lib/process DEPS lib/eventloop)
pgherd_module(NAME lib/x509 THIRD_PARTY openssl)

pgherd_wing(cluster USES lib)
pgherd_module(NAME cluster/model PURE HOT DEPS lib/json)
pgherd_module(NAME cluster/patroni SYNCHRONOUS DEPS lib/json cluster/model)
pgherd_module(NAME cluster/spec PURE DEPS lib/json cluster/model)
pgherd_module(NAME cluster/ports PURE DEPS lib/ports cluster/model)
pgherd_module(NAME cluster/api PURE DEPS lib/json cluster/model cluster/patroni)
pgherd_module(NAME cluster/history PURE DEPS lib/json cluster/api)
pgherd_module(NAME cluster/rolling PURE DEPS cluster/model cluster/api)
pgherd_module(NAME cluster/client DEPS lib/eventloop lib/http cluster/model cluster/patroni cluster/api cluster/ports)
pgherd_module(NAME cluster/kube_api DEPS lib/json lib/eventloop lib/http cluster/model)
pgherd_module(NAME cluster/store_sqlite DEPS lib/ports lib/eventloop THIRD_PARTY sqlite)
pgherd_module(NAME cluster/store_etcd DEPS lib/json lib/ports lib/eventloop lib/http cluster/model)
pgherd_module(NAME cluster/store_kube DEPS lib/json lib/ports lib/eventloop lib/http cluster/model cluster/patroni cluster/kube_api)

pgherd_wing(postgres USES lib cluster)
pgherd_module(NAME postgres/scram SYNCHRONOUS HOT DEPS cluster/spec THIRD_PARTY openssl)
pgherd_module(NAME postgres/backups PURE DEPS lib/json cluster/model cluster/spec)
pgherd_module(NAME postgres/guard SYNCHRONOUS)
pgherd_module(NAME postgres/sql DEPS lib/eventloop THIRD_PARTY openssl HIDDEN pq)
pgherd_module(NAME postgres/formats HOT DEPS lib/eventloop postgres/sql)
pgherd_module(NAME postgres/host DEPS lib/json lib/eventloop cluster/model postgres/backups postgres/guard)
pgherd_module(NAME postgres/upgrade DEPS lib/json lib/eventloop cluster/model postgres/backups postgres/sql postgres/host)
pgherd_module(NAME postgres/wal DEPS cluster/model cluster/ports postgres/backups postgres/formats postgres/host postgres/upgrade)
pgherd_module(NAME postgres/config DEPS lib/json lib/eventloop cluster/model cluster/spec cluster/ports postgres/scram postgres/sql postgres/host
  postgres/upgrade)
pgherd_module(NAME postgres/server DEPS lib/json lib/ports lib/eventloop cluster/model cluster/spec cluster/ports postgres/scram postgres/backups
  postgres/guard postgres/sql postgres/formats postgres/host postgres/upgrade postgres/wal postgres/config)
pgherd_module(NAME postgres/operations DEPS lib/ports lib/eventloop cluster/model cluster/spec cluster/ports postgres/backups postgres/sql
  postgres/formats postgres/host postgres/upgrade postgres/wal postgres/config postgres/server)
pgherd_module(NAME postgres/instance TEST_SHARDS 4
  DEPS lib/ports lib/eventloop cluster/model cluster/ports postgres/guard postgres/host postgres/config postgres/server postgres/operations)
if(PGHERD_SANITIZE)
  # Tests of postgres/config and postgres/instance use up all file descriptors. UBSan needs one to check a vptr, and reports a valid one
  # as invalid without it. All modules above postgres/wal or postgres/config inherit the option.
  target_compile_options(pgherd_postgres_wal PUBLIC -fno-sanitize=vptr)
  target_compile_options(pgherd_postgres_config PUBLIC -fno-sanitize=vptr)
endif()

pgherd_wing(supervisor USES lib)
pgherd_module(NAME supervisor/arguments PURE)
pgherd_module(NAME supervisor/plan PURE DEPS lib/json THIRD_PARTY crypt)
pgherd_module(NAME supervisor/logs HOT DEPS lib/ports lib/eventloop lib/http lib/process THIRD_PARTY json)
pgherd_module(NAME supervisor/daemon DEPS lib/json lib/metrics lib/ports lib/eventloop lib/http lib/process supervisor/arguments
  supervisor/plan supervisor/logs THIRD_PARTY openssl)
pgherd_module(NAME supervisor/client DEPS lib/json lib/eventloop lib/http)
pgherd_module(NAME supervisor/cli DEPS lib/version lib/json lib/eventloop supervisor/arguments supervisor/plan supervisor/client)

pgherd_wing(agent USES lib cluster postgres)
pgherd_module(NAME agent/syncrep PURE HOT DEPS cluster/model)
pgherd_module(NAME agent/ha PURE HOT OPTIMIZED_TESTS DEPS cluster/model agent/syncrep)
pgherd_module(NAME agent/health PURE DEPS lib/json cluster/model cluster/api agent/syncrep agent/ha)
pgherd_module(NAME agent/site PURE DEPS lib/json cluster/model cluster/patroni cluster/spec cluster/api postgres/scram)
pgherd_module(NAME agent/brain PURE HOT DEPS lib/json lib/metrics lib/ports cluster/model cluster/patroni cluster/spec cluster/history
  cluster/api cluster/ports postgres/scram agent/syncrep agent/ha agent/health agent/site)
pgherd_module(NAME agent/ui SYNCHRONOUS DEPS lib/ports cluster/patroni)
if(NOT PGHERD_CCACHE)
  # A compiler cache with other settings than ours may overlook the files of #embed, and keep serving an outdated page.
  set_target_properties(pgherd_agent_ui PROPERTIES CXX_COMPILER_LAUNCHER "")
endif()
pgherd_module(NAME agent/main DEPS lib/version lib/command_line lib/json lib/eventloop lib/http cluster/patroni cluster/spec cluster/history
  cluster/client cluster/store_sqlite cluster/store_etcd cluster/store_kube postgres/guard postgres/config postgres/instance
  agent/brain agent/ui)

pgherd_wing(steward USES lib cluster postgres supervisor)
pgherd_module(NAME steward/policy PURE DEPS lib/json cluster/patroni cluster/spec supervisor/plan)
pgherd_module(NAME steward/core DEPS lib/json lib/metrics lib/ports lib/eventloop lib/http lib/process cluster/model cluster/patroni
  cluster/spec cluster/api cluster/client postgres/sql postgres/host postgres/config supervisor/plan steward/policy)
pgherd_module(NAME steward/backup DEPS lib/json lib/eventloop lib/process lib/x509 cluster/patroni cluster/spec postgres/backups postgres/sql
  postgres/config postgres/formats postgres/host steward/policy steward/core THIRD_PARTY openssl)
pgherd_module(NAME steward/pooler DEPS lib/eventloop cluster/model cluster/spec cluster/client postgres/scram postgres/sql postgres/config
  postgres/host steward/policy steward/core)
pgherd_module(NAME steward/gateway DEPS lib/eventloop cluster/spec postgres/sql postgres/host steward/policy steward/core steward/pooler)
pgherd_module(NAME steward/duties DEPS lib/json lib/eventloop lib/http lib/x509 cluster/rolling postgres/scram postgres/sql postgres/host postgres/config steward/policy steward/core)
pgherd_module(NAME steward/upgrade DEPS lib/eventloop postgres/sql postgres/host postgres/upgrade
  steward/policy steward/core)
pgherd_module(NAME steward/checks DEPS lib/json lib/eventloop postgres/sql postgres/formats postgres/host
  steward/policy steward/core)
pgherd_module(NAME steward/import_plan PURE DEPS lib/json cluster/api)
pgherd_module(NAME steward/import DEPS lib/json lib/ports lib/eventloop cluster/api postgres/sql steward/core steward/import_plan)
pgherd_module(NAME steward/import_sql DEPS lib/json lib/eventloop cluster/api postgres/scram postgres/sql postgres/host steward/core
  steward/import_plan steward/import)
pgherd_module(NAME steward/main DEPS lib/command_line lib/json lib/eventloop cluster/patroni cluster/client steward/core steward/backup
  steward/pooler steward/gateway steward/duties steward/upgrade steward/checks steward/import steward/import_sql)
pgherd_module(NAME steward/exporter DEPS lib/command_line lib/json lib/metrics lib/ports lib/eventloop lib/http lib/process cluster/spec
  postgres/sql THIRD_PARTY crypt)

pgherd_wing(gateway USES lib cluster postgres)
pgherd_module(NAME gateway/protocol PURE HOT)
pgherd_module(NAME gateway/policy PURE HOT DEPS cluster/patroni cluster/spec cluster/api gateway/protocol)
pgherd_module(NAME gateway/auth PURE HOT DEPS postgres/scram gateway/protocol THIRD_PARTY openssl)
pgherd_module(NAME gateway/session HOT DEPS lib/json lib/eventloop lib/http cluster/spec cluster/api postgres/sql gateway/protocol gateway/policy
  gateway/auth THIRD_PARTY openssl)
pgherd_module(NAME gateway/main HOT DEPS lib/command_line lib/eventloop lib/http cluster/patroni cluster/spec cluster/api cluster/client postgres/host
  postgres/scram gateway/policy gateway/auth gateway/session)

pgherd_wing(platform USES lib cluster postgres supervisor agent steward)
pgherd_module(NAME platform/member PURE DEPS lib/json cluster/model cluster/patroni cluster/spec supervisor/plan)
pgherd_module(NAME platform/systemd PURE DEPS cluster/spec supervisor/plan platform/member)
pgherd_module(NAME platform/roster PURE DEPS lib/json cluster/model cluster/spec cluster/api postgres/scram supervisor/plan agent/ha
  platform/member platform/systemd)
pgherd_module(NAME platform/machine DEPS lib/command_line lib/json lib/eventloop lib/http lib/process lib/x509 cluster/model cluster/patroni
  cluster/spec cluster/store_etcd postgres/scram postgres/host postgres/config steward/core platform/systemd platform/roster THIRD_PARTY openssl)
pgherd_module(NAME platform/kubernetes PURE DEPS lib/json cluster/model cluster/spec)
pgherd_module(NAME platform/rollout PURE DEPS lib/json cluster/rolling)
pgherd_module(NAME platform/charm PURE HOT OPTIMIZED_TESTS DEPS lib/json cluster/patroni cluster/spec cluster/api postgres/scram agent/health platform/member
  platform/rollout)
pgherd_module(NAME platform/operator PURE DEPS lib/json cluster/patroni cluster/spec postgres/scram agent/health agent/site platform/kubernetes
  cluster/rolling steward/policy)
pgherd_module(NAME platform/operator_loop DEPS lib/command_line lib/json lib/eventloop lib/http lib/x509 cluster/client
  cluster/kube_api platform/kubernetes platform/operator)
pgherd_module(NAME platform/local DEPS lib/version lib/command_line lib/json lib/ports lib/eventloop lib/process lib/x509 cluster/model cluster/patroni
  cluster/spec cluster/store_sqlite postgres/scram supervisor/plan supervisor/logs supervisor/daemon steward/policy platform/member
  lib/http postgres/host cluster/rolling agent/ha agent/health)
pgherd_module(NAME platform/adopt DEPS lib/json lib/process cluster/model cluster/patroni postgres/host postgres/config platform/local)
pgherd_module(NAME platform/container DEPS lib/command_line lib/json lib/eventloop lib/process lib/x509 cluster/model cluster/patroni
  cluster/spec cluster/client cluster/kube_api supervisor/plan supervisor/daemon platform/member platform/rollout
  platform/kubernetes platform/operator platform/operator_loop)
pgherd_module(NAME platform/charm_hooks DEPS lib/json lib/eventloop lib/http lib/process lib/x509 cluster/patroni cluster/spec cluster/kube_api postgres/scram
  supervisor/client platform/kubernetes platform/rollout platform/charm)

pgherd_wing(cli USES lib cluster postgres supervisor agent steward gateway platform)
pgherd_module(NAME cli/ctl DEPS lib/version lib/command_line lib/json lib/ports lib/eventloop cluster/model cluster/patroni cluster/spec
  cluster/history cluster/rolling cluster/client cluster/store_sqlite cluster/store_etcd cluster/store_kube postgres/scram postgres/sql agent/health
  steward/policy lib/process postgres/host supervisor/client platform/rollout platform/local platform/adopt platform/machine)
pgherd_module(NAME cli/machine DEPS lib/command_line lib/json lib/eventloop lib/http lib/process cluster/patroni cluster/spec cluster/store_etcd
  postgres/scram postgres/host agent/health platform/systemd platform/roster platform/machine platform/local platform/adopt cli/ctl)
pgherd_module(NAME cli/kubectl DEPS lib/command_line lib/json lib/eventloop lib/http lib/process cluster/model cluster/spec cluster/client
  cluster/kube_api cli/ctl
  platform/kubernetes)
pgherd_module(NAME cli/writes DEPS lib/command_line lib/json lib/eventloop postgres/sql)
pgherd_module(NAME cli/main DEPS lib/version lib/command_line lib/eventloop lib/x509 cluster/spec postgres/scram postgres/host postgres/config
  supervisor/daemon supervisor/cli agent/brain agent/main steward/backup steward/main steward/exporter platform/systemd platform/kubernetes
  platform/local platform/container platform/operator_loop gateway/main cli/ctl cli/machine cli/kubectl cli/writes)

# The commit is looked up by every build, and once now for tools that read the sources before anything is built.
set(commit_header ${CMAKE_BINARY_DIR}/commit/pgherd_commit.h)
set(find_commit ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DHEADER=${commit_header} -P ${CMAKE_SOURCE_DIR}/cmake/PgherdCommit.cmake)
execute_process(COMMAND ${find_commit} COMMAND_ERROR_IS_FATAL ANY)
add_custom_target(pgherd_commit COMMAND ${find_commit} BYPRODUCTS ${commit_header} VERBATIM)
add_dependencies(pgherd_lib_version pgherd_commit)
target_include_directories(pgherd_lib_version PRIVATE ${CMAKE_BINARY_DIR}/commit)
target_compile_definitions(pgherd_lib_version PRIVATE PGHERD_VERSION="${PROJECT_VERSION}")

# The program that the tests run and the image holds. cmake/PgherdThirdParty.cmake explains the three ways to link.
add_executable(pgherd cli/pgherd.cc)
target_link_libraries(pgherd PRIVATE pgherd::cli_main pgherd_warnings)
pgherd_compile(pgherd small)
set_target_properties(pgherd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The program that is installed.
if(NOT CMAKE_CROSSCOMPILING)
  add_executable(pgherd_shared cli/pgherd.cc)
  target_link_libraries(pgherd_shared PRIVATE pgherd::cli_main pgherd_warnings)
  pgherd_compile(pgherd_shared small)
  target_link_options(pgherd_shared PRIVATE LINKER:--gc-sections)
  set_target_properties(pgherd_shared PROPERTIES OUTPUT_NAME pgherd RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/installed PGHERD_SHARED ON)
endif()

# The charm's program: static, because the charm's container holds nothing that it could need.
add_executable(dispatch platform/dispatch.cc)
target_link_libraries(dispatch PRIVATE pgherd::platform_charm_hooks pgherd_warnings)
target_link_options(dispatch PRIVATE -static -s)
# A libstdc++ that was built for an old C library refers to these only weakly, which a static link would leave at null.
foreach(name create join detach once key_create key_delete getspecific setspecific cond_wait cond_signal cond_broadcast cond_destroy
             rwlock_rdlock rwlock_wrlock rwlock_unlock)
  target_link_options(dispatch PRIVATE LINKER:--undefined=pthread_${name})
endforeach()
set_target_properties(dispatch PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} PGHERD_STATIC ON EXCLUDE_FROM_ALL ON)
