// What every Store must do: one suite for all backends (simulated, SQLite, etcd, …).
//
// A backend's test file describes how to make a fresh backend, and gets all tests:
//
//     #include "lib/ports/testing/store_conformance.h"
//     INSTANTIATE_TEST_SUITE_P(Sqlite, StoreConformance, ::testing::Values(StoreBackendCase{"sqlite",
//     make_backend}),
//                              store_backend_name);
//
// Include it in one .cc of a test program only. Time is the backend's: nothing here sleeps, so the suite runs
// under a virtual clock as well. What one backend alone promises (files, endpoints, processes) belongs into
// tests of its own.
#pragma once

#include "lib/ports/testing/store_leases.h"
#include "lib/ports/testing/store_records.h"
#include "lib/ports/testing/store_watches.h"
