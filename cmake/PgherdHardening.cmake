# Debian's hardening (dpkg-buildflags with hardening=+all) for every build, so that the tests run the code that is shipped.
add_compile_options(-fPIE -fstack-protector-strong -fstack-clash-protection -Wformat -Werror=format-security)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fcf-protection)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-mbranch-protection=standard)
endif()
# The checked functions need an optimized build, and would hide errors from the sanitizers.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_compile_definitions(_FORTIFY_SOURCE=2)
endif()
add_link_options(LINKER:-z,relro LINKER:-z,now $<$<NOT:$<BOOL:$<TARGET_PROPERTY:PGHERD_STATIC>>>:-pie>)
