# Precompiled headers: one for modules that speak JSON, one for those that also use Asio, and the same two for tests. They only
# save time: the header checks and clang-tidy compile without them, so every file still includes what it uses.
function(pgherd_precompiled name)
  cmake_parse_arguments(P "" "" "THIRD_PARTY;HEADERS" ${ARGN})
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/pch.cc)
  target_link_libraries(${name} PRIVATE pgherd_warnings)
  target_compile_options(${name} PRIVATE SHELL:-Xclang SHELL:-fno-pch-timestamp)  # so that the compiler cache knows it again
  foreach(dep ${P_THIRD_PARTY})
    target_link_libraries(${name} PRIVATE third_party_${dep})
  endforeach()
  target_precompile_headers(${name} PRIVATE ${P_HEADERS})
endfunction()

set(common <algorithm> <chrono> <expected> <functional> <map> <memory> <optional> <set> <span> <string> <string_view> <variant> <vector>
           <fmt/format.h>)
set(asio <boost/asio/awaitable.hpp> <boost/asio/co_spawn.hpp> <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp>
         <boost/asio/posix/stream_descriptor.hpp> <boost/asio/ssl.hpp> <boost/asio/steady_timer.hpp> <boost/asio/use_awaitable.hpp>)
pgherd_precompiled(pgherd_pch_json THIRD_PARTY fmt json HEADERS ${common} <boost/json.hpp>)
pgherd_precompiled(pgherd_pch_asio THIRD_PARTY fmt json asio HEADERS ${common} <boost/json.hpp> ${asio})
if(BUILD_TESTING)
  pgherd_precompiled(pgherd_pch_test THIRD_PARTY fmt json HEADERS ${common} <filesystem> <fstream> <boost/json.hpp> <gtest/gtest.h>)
  pgherd_precompiled(pgherd_pch_test_asio THIRD_PARTY fmt json asio
    HEADERS ${common} <filesystem> <fstream> <boost/json.hpp> <gtest/gtest.h> ${asio})
  foreach(header pgherd_pch_test pgherd_pch_test_asio)
    target_link_libraries(${header} PRIVATE GTest::gtest)
    target_compile_options(${header} PRIVATE -O0)
  endforeach()
endif()

# Gives `target` the one that fits the third-party code that it uses (the other arguments), if any.
function(pgherd_use_precompiled target)
  if("asio" IN_LIST ARGN)
    target_precompile_headers(${target} REUSE_FROM pgherd_pch_asio)
  elseif("json" IN_LIST ARGN)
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
