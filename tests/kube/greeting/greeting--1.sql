create function greeting() returns text as 'MODULE_PATHNAME' language c;
