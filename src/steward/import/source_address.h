// The connection string of an import's source.
#pragma once

#include <string>

#include "cluster/api/import.h"
#include "postgres/sql/connection.h"

namespace pgherd::importing {

// Checks the connection string, and adds the password and the defaults of an import.
Result<sql::ConnectionParameters> source_parameters(const api::ImportSource& source);
std::string address_of(sql::ConnectionParameters parameters);

}  // namespace pgherd::importing
