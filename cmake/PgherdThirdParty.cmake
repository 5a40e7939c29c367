# What comes from Debian, each as one target. Asio and Beast are compiled once, here, so that the translation units that
# include them only see declarations.
#
# The same objects are linked in three ways. A program chooses by a property:
#
#   PGHERD_SHARED  Every library is shared, so that packaging tools see it and the distribution updates it. This program is installed.
#   none           Only libc and OpenSSL are shared, and libpq is loaded on demand. It runs on later releases of Debian too, as in the image.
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
find_path(BOOST_INCLUDE_DIR boost/asio.hpp REQUIRED)

set(shared "$<BOOL:$<TARGET_PROPERTY:PGHERD_SHARED>>")
set(static "$<BOOL:$<TARGET_PROPERTY:PGHERD_STATIC>>")
find_library(SSL_STATIC libssl.a REQUIRED)
find_library(CRYPTO_STATIC libcrypto.a REQUIRED)
set(OPENSSL_EITHER $<IF:${static},${SSL_STATIC},OpenSSL::SSL> $<IF:${static},${CRYPTO_STATIC},OpenSSL::Crypto>)

add_library(third_party_fmt_static STATIC EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/fmt.cc)
# Other objects call its templates and destructors, so those must not be inlined or merged away.
target_compile_options(third_party_fmt_static PRIVATE -fno-inline-functions "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -mno-constructor-aliases>")
add_library(third_party_fmt INTERFACE)
target_link_libraries(third_party_fmt INTERFACE $<IF:${shared},fmt,third_party_fmt_static>)

add_library(third_party_json INTERFACE)
find_library(JSON_STATIC libboost_json.a REQUIRED)
target_include_directories(third_party_json SYSTEM INTERFACE ${BOOST_INCLUDE_DIR})
target_link_libraries(third_party_json INTERFACE $<IF:${shared},boost_json,${JSON_STATIC}>)

add_library(third_party_asio STATIC ${CMAKE_SOURCE_DIR}/cmake/boost_asio.cc)
target_include_directories(third_party_asio SYSTEM PUBLIC ${BOOST_INCLUDE_DIR})
target_link_libraries(third_party_asio PUBLIC ${OPENSSL_EITHER} Threads::Threads)

add_library(third_party_pq_on_demand STATIC EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/libpq.cc)
target_include_directories(third_party_pq_on_demand SYSTEM PRIVATE ${PostgreSQL_INCLUDE_DIRS})
target_link_libraries(third_party_pq_on_demand PUBLIC ${CMAKE_DL_LIBS})
add_library(third_party_pq INTERFACE)
target_include_directories(third_party_pq SYSTEM INTERFACE ${PostgreSQL_INCLUDE_DIRS})
target_link_libraries(third_party_pq INTERFACE $<IF:${shared},${PostgreSQL_LIBRARIES},third_party_pq_on_demand>)

add_library(third_party_sqlite INTERFACE)
find_library(SQLITE_STATIC libsqlite3.a REQUIRED)
target_link_libraries(third_party_sqlite INTERFACE $<IF:${shared},sqlite3,${SQLITE_STATIC}> m ${CMAKE_DL_LIBS} Threads::Threads)
add_library(third_party_yaml INTERFACE)
find_library(YAML_STATIC libyaml-cpp.a REQUIRED)
target_link_libraries(third_party_yaml INTERFACE $<IF:${shared},-lyaml-cpp,${YAML_STATIC}>)
add_library(third_party_crypt INTERFACE)
find_library(CRYPT_STATIC libcrypt.a REQUIRED)
target_link_libraries(third_party_crypt INTERFACE $<IF:${shared},crypt,${CRYPT_STATIC}>)
add_library(third_party_openssl INTERFACE)
target_link_libraries(third_party_openssl INTERFACE ${OPENSSL_EITHER})
