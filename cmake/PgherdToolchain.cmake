# What the compiler must be, and the tools that make the build faster or the program smaller where they are installed.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22)
  message(FATAL_ERROR "pgherd needs clang 22 or newer, but the compiler is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. "
    "Install clang or set CXX, and remove ${CMAKE_BINARY_DIR}. GCC miscompiles coroutines; see docs/adr/0001-compiler.md.")
endif()
string(REGEX MATCH "^[0-9]+" compiler_major ${CMAKE_CXX_COMPILER_VERSION})

# The standard library is that of GCC 16. clang finds it by itself only if it is the distribution's.
find_program(PGHERD_GCC NAMES g++-16 g++)
if(PGHERD_GCC AND NOT CMAKE_CXX_FLAGS MATCHES "--gcc-install-dir")
  execute_process(COMMAND ${PGHERD_GCC} -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(NORMAL_PATH libgcc)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  # The folder is named after GCC's version, so an update can move it.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${libgcc})
  string(APPEND CMAKE_CXX_FLAGS " \"--gcc-install-dir=${gcc_folder}\"")
endif()
include(CheckCXXSourceCompiles)
check_cxx_source_compiles("#include <version>
  static_assert(_GLIBCXX_RELEASE >= 16);
  int main() {}" PGHERD_HAS_LIBSTDCXX_16)
if(NOT PGHERD_HAS_LIBSTDCXX_16)
  message(FATAL_ERROR "pgherd needs the libstdc++ of GCC 16 or newer. Put its g++ on the PATH, and remove ${CMAKE_BINARY_DIR}.")
endif()

# A warning that a later compiler or library has added must not keep a user from building.
check_cxx_source_compiles("#include <version>
  static_assert(__clang_major__ == 22 && _GLIBCXX_RELEASE == 16);
  int main() {}" PGHERD_WARNINGS_ARE_KNOWN)
option(PGHERD_WERROR "Treat warnings as errors" ${PGHERD_WARNINGS_ARE_KNOWN})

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
else()
  # clang would prefer a linker that came with GCC, which may not know where the system's libraries are.
  find_program(PGHERD_LD ld REQUIRED)
  add_link_options(--ld-path=${PGHERD_LD})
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
elseif(gcc_folder)
  # The sanitizers need the shared libstdc++, and the system's may be older.
  add_link_options(LINKER:-rpath,${gcc_folder})
endif()
