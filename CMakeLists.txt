# pgherd: one program that runs PostgreSQL as a herd. See ARCHITECTURE.md for the map of src/.
cmake_minimum_required(VERSION 4.4)

# The oldest clang that is new enough, as tools/install chooses it.
if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  foreach(version RANGE 22 40)
    list(APPEND compilers clang++-${version})
  endforeach()
  find_program(CMAKE_CXX_COMPILER NAMES ${compilers} clang++ c++ REQUIRED)
endif()
# Without a preset, the defaults build what is installed and nothing else.
set(CMAKE_BUILD_TYPE Release CACHE STRING "The kind of build")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -ffunction-sections -fdata-sections" CACHE STRING "The compiler's flags for a release")

project(pgherd VERSION 0.4.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

set(PGHERD_SANITIZE "" CACHE STRING "Sanitizers, for instance address,undefined or thread")
option(PGHERD_UNITY "Compile each module as one file: a whole build takes about half the time, a changed file takes longer" ON)
option(BUILD_TESTING "Also build the tests and the simulator" OFF)
option(PGHERD_FUZZ "Build the libFuzzer targets in fuzz/" OFF)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(CTest)
include(PgherdToolchain)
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
