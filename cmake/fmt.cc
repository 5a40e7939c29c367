// {fmt} as a static library. Debian has only the shared one.
//
// This is fmt's header-only form, compiled once. `used` keeps the functions that its library would export.
#define FMT_HEADER_ONLY
#define FMT_API __attribute__((used))
#include <fmt/format.h>
