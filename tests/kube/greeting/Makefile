# An extension of a user's own, for ./dev image --extension.
EXTENSION = greeting
MODULES = greeting
DATA = greeting--1.sql

PG_CONFIG = pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)
