# Load clients of the benchmarks; built on request only.
add_executable(pgherd-load EXCLUDE_FROM_ALL supervisor/load.cc)
target_link_libraries(pgherd-load PRIVATE pgherd::supervisor_client pgherd_warnings)
set_target_properties(pgherd-load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
