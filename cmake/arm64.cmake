# The preset arm64: for 64-bit Arm, on a machine of another kind. `./dev build arm64` fetches the libraries.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_CXX_COMPILER_TARGET aarch64-linux-gnu)
set(CMAKE_SYSROOT ${CMAKE_CURRENT_LIST_DIR}/../build/libraries-arm64)
file(GLOB arm64_gcc ${CMAKE_SYSROOT}/gcc/lib/gcc/*/*)
set(CMAKE_CXX_FLAGS_INIT "\"--gcc-install-dir=${arm64_gcc}\"")
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(CMAKE_EXE_LINKER_FLAGS_INIT -fuse-ld=lld)  # also for CMake's test of the compiler
set(CMAKE_EXE_LINKER_FLAGS_RELEASE_INIT -s)  # strip knows this machine's programs only
