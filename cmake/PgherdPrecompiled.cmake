# Precompiled headers: one for modules without Asio, one for those with it, and the same two for tests. They only save time: the
# header checks and clang-tidy compile without them, so every file still includes what it uses.
function(pgherd_precompiled name)
  cmake_parse_arguments(P "" "" "THIRD_PARTY;HEADERS" ${ARGN})
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/pch.cc)
  target_link_libraries(${name} PRIVATE pgherd_warnings third_party_fmt third_party_json ${P_THIRD_PARTY})
  target_compile_options(${name} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")  # so that the compiler cache knows it again
  # By <name>, because CMake would write the absolute path of a file into the header that it generates.
  target_precompile_headers(${name} PRIVATE <precompiled.h> ${P_HEADERS})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/cmake)
  # Our most used headers too, unless the build is meant for small changes.
  if(PGHERD_UNITY)
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src)
    target_compile_definitions(${name} PRIVATE PGHERD_PRECOMPILE_OWN)
  endif()
endfunction()

pgherd_precompiled(pgherd_pch_json)
pgherd_precompiled(pgherd_pch_asio THIRD_PARTY third_party_asio HEADERS <precompiled_asio.h>)
if(BUILD_TESTING)
  pgherd_precompiled(pgherd_pch_test THIRD_PARTY GTest::gtest HEADERS <gtest/gtest.h>)
  pgherd_precompiled(pgherd_pch_test_asio THIRD_PARTY GTest::gtest third_party_asio HEADERS <gtest/gtest.h> <precompiled_asio.h>)
  target_compile_options(pgherd_pch_test PRIVATE -O0)
  target_compile_options(pgherd_pch_test_asio PRIVATE -O0)
endif()

# Gives `target` the one that fits the third-party code that it uses (the other arguments).
function(pgherd_use_precompiled target)
  if("asio" IN_LIST ARGN)
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_asio)
  else()
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_json)
  endif()
endfunction()

# The same for tests. They are not optimized, which would take longer than running them.
function(pgherd_use_test_precompiled target)
  target_compile_options(${target} PRIVATE -O0)
  target_link_libraries(${target} PRIVATE GTest::gtest third_party_json)
  if("asio" IN_LIST ARGN)
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_test_asio)
  else()
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_test)
  endif()
endfunction()
