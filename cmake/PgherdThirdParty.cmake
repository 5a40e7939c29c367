# What comes from the distribution, each as one target. Asio and Beast are compiled once, here, so that the translation units that
# include them only see declarations.
#
# The same objects are linked in three ways. A program chooses by a property:
#
#   PGHERD_SHARED  The C libraries are shared, so that packaging tools see them and the distribution updates them. This program is
#                  installed. The C++ libraries are not: a shared one would load the distribution's libstdc++, which may be too old.
#   none           Only libc, OpenSSL and libpq are shared. It runs on later releases of Debian too, as in the image.
#                  Where the distribution has no static form of a library, the shared one is taken.
#   PGHERD_STATIC  Nothing is shared. The charm's program is linked so.
add_compile_definitions(
  BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED
  BOOST_ASIO_DISABLE_BOOST_COROUTINE BOOST_ALL_NO_LIB)
find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PostgreSQL REQUIRED)
find_package(SQLite3 REQUIRED)
find_package(fmt REQUIRED)  # its headers; they are in the compiler's own path
find_package(yaml-cpp REQUIRED)
if(BUILD_TESTING)
  find_package(GTest REQUIRED)
endif()
find_package(Boost 1.81 REQUIRED CONFIG)

set(shared "$<BOOL:$<TARGET_PROPERTY:PGHERD_SHARED>>")
set(static "$<BOOL:$<TARGET_PROPERTY:PGHERD_STATIC>>")

# Sets `result` to the static library `name`. With SHARED_IF_INSTALLED, the program that is installed gets the shared one.
function(pgherd_find_library result name)
  find_library(PGHERD_LIBRARY_${name} NAMES lib${name}.a ${name} REQUIRED)
  if("SHARED_IF_INSTALLED" IN_LIST ARGN)
    set(${result} $<IF:${shared},-l${name},${PGHERD_LIBRARY_${name}}> PARENT_SCOPE)
  else()
    set(${result} ${PGHERD_LIBRARY_${name}} PARENT_SCOPE)
  endif()
endfunction()

# A static OpenSSL does not say which libraries it was configured with. The linker takes from these only what is used.
set(openssl_static "")
foreach(name ssl crypto z zstd jitterentropy)
  find_library(PGHERD_STATIC_${name} lib${name}.a)
  if(PGHERD_STATIC_${name})
    list(APPEND openssl_static "$<${static}:${PGHERD_STATIC_${name}}>")
  endif()
endforeach()
set(OPENSSL_EITHER ${openssl_static} $<$<NOT:${static}>:OpenSSL::SSL> $<$<NOT:${static}>:OpenSSL::Crypto>)

add_library(third_party_fmt STATIC EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/fmt.cc)
# Other objects call its templates and destructors, so those must not be inlined or merged away.
target_compile_options(third_party_fmt PRIVATE -fno-inline-functions "SHELL:-Xclang -mno-constructor-aliases")

add_library(third_party_json INTERFACE)
pgherd_find_library(json boost_json)
target_include_directories(third_party_json SYSTEM INTERFACE ${Boost_INCLUDE_DIRS})
target_link_libraries(third_party_json INTERFACE ${json})

add_library(third_party_asio STATIC ${CMAKE_SOURCE_DIR}/cmake/boost_asio.cc)
target_include_directories(third_party_asio SYSTEM PUBLIC ${Boost_INCLUDE_DIRS})
target_link_libraries(third_party_asio PUBLIC ${OPENSSL_EITHER} Threads::Threads)

add_library(third_party_pq INTERFACE)
target_include_directories(third_party_pq SYSTEM INTERFACE ${PostgreSQL_INCLUDE_DIRS})
target_link_libraries(third_party_pq INTERFACE ${PostgreSQL_LIBRARIES})

add_library(third_party_sqlite INTERFACE)
pgherd_find_library(sqlite sqlite3 SHARED_IF_INSTALLED)
target_link_libraries(third_party_sqlite INTERFACE ${sqlite} m ${CMAKE_DL_LIBS} Threads::Threads)
add_library(third_party_yaml INTERFACE)
pgherd_find_library(yaml yaml-cpp)
target_link_libraries(third_party_yaml INTERFACE ${yaml})
add_library(third_party_crypt INTERFACE)
pgherd_find_library(crypt crypt SHARED_IF_INSTALLED)
target_link_libraries(third_party_crypt INTERFACE ${crypt})
add_library(third_party_openssl INTERFACE)
target_link_libraries(third_party_openssl INTERFACE ${OPENSSL_EITHER})
