# The simulator: the agent's own code under a virtual clock (see README.md). Above every module, below nobody.
set(root ${CMAKE_BINARY_DIR}/include/sim)
file(MAKE_DIRECTORY ${root})
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR} ${root}/sim SYMBOLIC)

file(GLOB sim_sources CONFIGURE_DEPENDS *.cc postgres/*.cc)
list(FILTER sim_sources EXCLUDE REGEX "/(main|clock)\\.cc$")
file(GLOB sim_store_sources CONFIGURE_DEPENDS store/*.cc)

# The clock and the simulated store, which the store's conformance suite uses too.
add_library(pgherd_sim_store STATIC clock.cc ${sim_store_sources})
target_include_directories(pgherd_sim_store PUBLIC ${root})
target_link_libraries(pgherd_sim_store PUBLIC pgherd::lib_ports PRIVATE pgherd_warnings)
pgherd_compile(pgherd_sim_store fast)

pgherd_unite(sim_sources ${CMAKE_CURRENT_SOURCE_DIR})
add_library(pgherd_sim STATIC ${sim_sources})
target_link_libraries(pgherd_sim PUBLIC pgherd_sim_store pgherd::agent_brain PRIVATE pgherd_warnings)
pgherd_compile(pgherd_sim fast)

add_executable(pgherd-sim main.cc)
target_link_libraries(pgherd-sim PRIVATE pgherd_sim pgherd::lib_command_line pgherd::lib_version pgherd_warnings)
pgherd_compile(pgherd-sim small)
target_compile_definitions(pgherd-sim PRIVATE PGHERD_SIM_DIR="${CMAKE_CURRENT_SOURCE_DIR}")

file(GLOB sim_tests CONFIGURE_DEPENDS tests/*_test.cc)
pgherd_unite(sim_tests ${CMAKE_CURRENT_SOURCE_DIR}/tests)
add_executable(sim_test ${sim_tests})
target_link_libraries(sim_test PRIVATE pgherd_sim pgherd_warnings GTest::gtest GTest::gtest_main)
pgherd_compile(sim_test test)
add_dependencies(pgherd_unit_tests sim_test)
target_compile_definitions(sim_test PRIVATE PGHERD_SIM_DIR="sim")
add_test(NAME unit.sim COMMAND sim_test WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(unit.sim PROPERTIES LABELS unit TIMEOUT 1800)
# Every safety rule switched off is caught.
add_test(NAME sim.mutations COMMAND pgherd-sim --mutations)
set_tests_properties(sim.mutations PROPERTIES LABELS sim TIMEOUT 300)

# The steward's duties on their ports, and the way of their reports to every platform.
file(GLOB steward_sources CONFIGURE_DEPENDS steward/*.cc)
pgherd_unite(steward_sources ${CMAKE_CURRENT_SOURCE_DIR}/steward)
add_executable(steward_sim_test ${steward_sources})
target_link_libraries(steward_sim_test PRIVATE pgherd_sim_store pgherd::steward_main pgherd::agent_brain pgherd::cli_ctl
  pgherd::platform_operator pgherd::platform_charm pgherd_warnings GTest::gtest_main)
pgherd_compile(steward_sim_test small asio)
add_dependencies(pgherd_unit_tests steward_sim_test)
add_test(NAME unit.sim/steward COMMAND steward_sim_test)
set_tests_properties(unit.sim/steward PROPERTIES LABELS unit TIMEOUT 1800)

# The import's duty on simulated servers.
file(GLOB import_sources CONFIGURE_DEPENDS import/*.cc)
pgherd_unite(import_sources ${CMAKE_CURRENT_SOURCE_DIR}/import)
add_executable(import_sim_test ${import_sources})
target_link_libraries(import_sim_test PRIVATE pgherd_sim_store pgherd::steward_import pgherd_warnings
  GTest::gtest_main)
pgherd_compile(import_sim_test small asio)
add_dependencies(pgherd_unit_tests import_sim_test)
add_test(NAME unit.sim/import COMMAND import_sim_test)
set_tests_properties(unit.sim/import PROPERTIES LABELS unit TIMEOUT 1800)
