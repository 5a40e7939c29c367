# What the compiler must be, and the tools that make the build faster or the program smaller where they are installed.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
  message(FATAL_ERROR "pgherd needs clang 19 or newer, but the compiler is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. "
    "Install clang or set CXX, and remove ${CMAKE_BINARY_DIR}. docs/adr/0001-compiler.md has the reasons.")
endif()
string(REGEX MATCH "^[0-9]+" compiler_major ${CMAKE_CXX_COMPILER_VERSION})

# A warning that a later compiler or library has added must not keep a user from building.
include(CheckCXXSourceCompiles)
check_cxx_source_compiles("#include <version>
  static_assert(__clang_major__ == 19 && _GLIBCXX_RELEASE <= 14);
  int main() {}" PGHERD_WARNINGS_ARE_KNOWN)
option(PGHERD_WERROR "Treat warnings as errors" ${PGHERD_WARNINGS_ARE_KNOWN})
if(NOT PGHERD_WARNINGS_ARE_KNOWN)
  # Later libraries mark std::expected as nodiscard, and a write to a client that may be gone drops its result.
  set(PGHERD_QUIET -Wno-unused-value)
endif()

# cached-compile needs all compilers to run in the build folder, as they do with Ninja.
if(NOT DEFINED CMAKE_CXX_COMPILER_LAUNCHER AND CMAKE_GENERATOR STREQUAL "Ninja")
  find_program(PGHERD_CCACHE ccache)
  if(PGHERD_CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/cached-compile ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
  endif()
endif()

find_program(PGHERD_LLD NAMES ld.lld-${compiler_major} ld.lld)
if(PGHERD_LLD)
  add_link_options(--ld-path=${PGHERD_LLD})
endif()

if(CMAKE_BUILD_TYPE STREQUAL "Release")
  add_link_options(LINKER:--gc-sections,-O1)
  if(PGHERD_LLD)
    add_link_options(LINKER:--icf=safe,-z,pack-relative-relocs,-z,keep-text-section-prefix)
  endif()
  include(CheckLinkerFlag)
  check_linker_flag(CXX -static-libstdc++ PGHERD_HAS_STATIC_LIBSTDCXX)
  if(PGHERD_HAS_STATIC_LIBSTDCXX)
    add_link_options(-static-libstdc++ -static-libgcc)
  endif()
endif()
