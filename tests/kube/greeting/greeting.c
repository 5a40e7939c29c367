// Tells for which PostgreSQL it was compiled.
#include "postgres.h"

// Every other header of PostgreSQL needs that one first.
#include "fmgr.h"
#include "utils/builtins.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(greeting);

Datum greeting(PG_FUNCTION_ARGS) {
    PG_RETURN_TEXT_P(cstring_to_text("hello from " PG_MAJORVERSION));
}
