# pgherd: one program that runs PostgreSQL as a herd. See ARCHITECTURE.md for the map of src/.
cmake_minimum_required(VERSION 3.25)

# Without a preset, the defaults build what is installed and nothing else.
if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(CMAKE_CXX_COMPILER NAMES clang++-19 clang++ c++ REQUIRED)
endif()
set(CMAKE_BUILD_TYPE Release CACHE STRING "The kind of build")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -ffunction-sections -fdata-sections" CACHE STRING "The compiler's flags for a release")

project(pgherd VERSION 0.2.0 LANGUAGES CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 14)
  message(FATAL_ERROR
    "GCC ${CMAKE_CXX_COMPILER_VERSION} is refused: it destroys temporaries inside co_await expressions twice "
    "(silent corruption at -O2). Use clang-19: cmake --preset release, or ./dev build. See docs/adr/0001-compiler.md.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(PGHERD_WERROR "Treat warnings as errors" ON)
set(PGHERD_SANITIZE "" CACHE STRING "Sanitizers, for instance address,undefined or thread")
option(PGHERD_UNITY "Compile each module as one file: a whole build takes about half the time, a changed file takes longer" ON)
option(BUILD_TESTING "Also build the tests and the simulator" OFF)
option(PGHERD_FUZZ "Build the libFuzzer targets in fuzz/" OFF)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(CTest)
include(PgherdHardening)
include(PgherdThirdParty)
include(PgherdModule)

add_subdirectory(src)
include(PgherdInstall)
if(BUILD_TESTING)
  add_subdirectory(sim)
  add_subdirectory(bench)
endif()
if(PGHERD_FUZZ)
  add_subdirectory(fuzz)
endif()
