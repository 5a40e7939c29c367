# The whole dependency graph on one page. A new edge is a one-line change here.

# 0 base
pgherd_module(NAME base LAYER 0 THIRD_PARTY fmt)
# 1 values and their texts
pgherd_module(NAME command_line LAYER 1 DEPS base)
pgherd_module(NAME document LAYER 1 DEPS base THIRD_PARTY json yaml)
pgherd_module(NAME model LAYER 1 DEPS base document)
pgherd_module(NAME codec LAYER 1 DEPS base document model)
pgherd_module(NAME metrics LAYER 1 DEPS base THIRD_PARTY fmt)
# 2 core: pure
pgherd_module(NAME syncrep LAYER 2 DEPS base model)
pgherd_module(NAME ha LAYER 2 DEPS base model syncrep)
pgherd_module(NAME supervise LAYER 2 DEPS base document THIRD_PARTY yaml crypt)
pgherd_module(NAME cluster_document LAYER 2 DEPS base document model)
pgherd_module(NAME workload LAYER 2 DEPS base cluster_document document model codec supervise)
pgherd_module(NAME care LAYER 2 DEPS base cluster_document document)
pgherd_module(NAME rollout LAYER 2 DEPS base document)
pgherd_module(NAME story LAYER 2 DEPS base document)
pgherd_module(NAME scram LAYER 2 DEPS base cluster_document THIRD_PARTY openssl)
pgherd_module(NAME charm LAYER 2 DEPS base cluster_document document rollout scram)
# 3 ports
pgherd_module(NAME ports LAYER 3 DEPS base)
pgherd_module(NAME page LAYER 3 DEPS base ports)
pgherd_module(NAME agent_ports LAYER 3 DEPS base model ports)
# 4 adapters
pgherd_module(NAME eventloop LAYER 4 DEPS base ports THIRD_PARTY asio)
pgherd_module(NAME sql LAYER 4 DEPS base ports eventloop THIRD_PARTY asio HIDDEN pq)
pgherd_module(NAME http LAYER 4 DEPS base ports eventloop THIRD_PARTY asio openssl)
pgherd_module(NAME member_client LAYER 4 DEPS base model codec ports agent_ports eventloop http THIRD_PARTY asio)
pgherd_module(NAME store_sqlite LAYER 4 DEPS base ports eventloop THIRD_PARTY sqlite asio)
pgherd_module(NAME store_etcd LAYER 4 DEPS base document model ports eventloop http)
pgherd_module(NAME kube_api LAYER 4 DEPS base document model ports eventloop http THIRD_PARTY asio)
pgherd_module(NAME store_kube LAYER 4 DEPS base document model codec ports eventloop http kube_api THIRD_PARTY asio)
pgherd_module(NAME guard LAYER 4 DEPS base)
pgherd_module(NAME postgres LAYER 4 DEPS base care cluster_document document model codec ports agent_ports eventloop scram sql guard THIRD_PARTY asio)
pgherd_module(NAME certificates LAYER 4 DEPS base care command_line document THIRD_PARTY openssl)
pgherd_module(NAME process LAYER 4 DEPS base ports eventloop THIRD_PARTY asio)
pgherd_module(NAME logs LAYER 4 DEPS base ports eventloop http process THIRD_PARTY asio json)
pgherd_module(NAME pebble_client LAYER 4 DEPS base document ports eventloop http supervise THIRD_PARTY asio)
# 5 shells
pgherd_module(NAME agent LAYER 5 DEPS base document metrics model codec cluster_document ports agent_ports ha syncrep story)
pgherd_module(NAME ctl LAYER 5
  DEPS base cluster_document command_line document model codec ports eventloop http member_client scram sql store_sqlite store_etcd store_kube story)
pgherd_module(NAME supervisor LAYER 5 DEPS base document metrics ports supervise process logs eventloop http THIRD_PARTY asio openssl)
pgherd_module(NAME local LAYER 5
  DEPS base certificates cluster_document command_line document model codec ports eventloop http scram workload store_sqlite supervise supervisor process logs
       THIRD_PARTY asio)
pgherd_module(NAME pebble_cli LAYER 5 DEPS base document ports eventloop http supervise pebble_client)
pgherd_module(NAME container LAYER 5
  DEPS base certificates cluster_document command_line document model codec ports eventloop http kube_api member_client rollout workload supervise supervisor THIRD_PARTY asio)
pgherd_module(NAME writes LAYER 5 DEPS base command_line document eventloop sql THIRD_PARTY asio)
pgherd_module(NAME exporter LAYER 5 DEPS base command_line document metrics ports eventloop http sql THIRD_PARTY asio crypt)
pgherd_module(NAME steward LAYER 5
  DEPS base care certificates cluster_document command_line document metrics model codec scram supervise workload ports eventloop http member_client sql postgres
       THIRD_PARTY asio)
pgherd_module(NAME juju LAYER 5
  DEPS base certificates charm document rollout model ports process eventloop http supervise pebble_client kube_api THIRD_PARTY asio)
# 6 program
pgherd_module(NAME app LAYER 6
  DEPS base certificates cluster_document command_line model codec ports agent story page guard scram workload ctl local writes exporter steward container supervisor pebble_cli eventloop http member_client store_sqlite store_etcd
       store_kube postgres)

add_executable(pgherd ${CMAKE_SOURCE_DIR}/src/app/main/main.cc)
target_link_libraries(pgherd PRIVATE pgherd::app pgherd_warnings)
target_compile_definitions(pgherd_app PRIVATE PGHERD_VERSION="${PROJECT_VERSION}")
foreach(module local pebble_cli)
  target_compile_definitions(pgherd_${module} PRIVATE PGHERD_VERSION="${PROJECT_VERSION}")
endforeach()
set_target_properties(pgherd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
# The installed program is stripped, whoever asks.
install(CODE "set(CMAKE_INSTALL_DO_STRIP ON)")
install(TARGETS pgherd RUNTIME)

# The charm's program: static, because the charm's container holds nothing that it could need.
add_executable(dispatch ${CMAKE_SOURCE_DIR}/src/juju/main/main.cc)
target_link_libraries(dispatch PRIVATE pgherd::juju pgherd_warnings)
target_link_options(dispatch PRIVATE -static -s)
set_target_properties(dispatch PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} PGHERD_STATIC ON EXCLUDE_FROM_ALL ON)
