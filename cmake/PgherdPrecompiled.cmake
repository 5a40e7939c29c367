# The levels of optimization, and their precompiled headers. Those only save time: the header checks and clang-tidy compile without
# them, so every file still includes what it uses. clang accepts one only at the level it was made for, so each level has its own,
# with and without Asio.
function(pgherd_level level)
  cmake_parse_arguments(P "" "" "OPTIONS;THIRD_PARTY;HEADERS" ${ARGN})
  add_library(pgherd_level_${level} INTERFACE)
  target_compile_options(pgherd_level_${level} INTERFACE ${P_OPTIONS})
  foreach(kind json asio)
    set(name pgherd_pch_${level}_${kind})
    add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/pch.cc)
    target_link_libraries(${name} PRIVATE pgherd_warnings pgherd_level_${level} third_party_fmt third_party_json third_party_${kind}
                          ${P_THIRD_PARTY})
    target_compile_options(${name} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")  # so that the compiler cache knows it again
    # By <name>, because CMake would write the absolute path of a file into the header that it generates.
    target_precompile_headers(${name} PRIVATE <precompiled.h> ${P_HEADERS})
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/cmake)
    # Our most used headers too, unless the build is meant for small changes.
    if(PGHERD_UNITY)
      target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src)
      target_compile_definitions(${name} PRIVATE PGHERD_PRECOMPILE_OWN)
    endif()
  endforeach()
  target_precompile_headers(pgherd_pch_${level}_asio PRIVATE <precompiled_asio.h>)
endfunction()

# Most code waits for others. Small code serves it better, in memory and in the time to compile it.
pgherd_level(small OPTIONS "$<$<CONFIG:Release>:SHELL:-O1 -mllvm -inline-threshold=0>")
pgherd_level(fast)
if(BUILD_TESTING)
  # Optimizing a test would take longer than running it.
  pgherd_level(test OPTIONS -O0 THIRD_PARTY GTest::gtest HEADERS <gtest/gtest.h>)
endif()

# Compiles `target` at a level, with the header that fits the third-party code that it uses (the other arguments).
function(pgherd_compile target level)
  target_link_libraries(${target} PRIVATE pgherd_level_${level})
  if("asio" IN_LIST ARGN)
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_${level}_asio)
  else()
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_${level}_json)
  endif()
endfunction()
