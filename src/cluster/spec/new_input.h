// What is refused in a document, and in a configuration that is about to be written.
//
// A configuration that a cluster has stored is read without these checks, so that it opens as it always has.
#pragma once

#include "cluster/spec/care.h"
#include "lib/json/section.h"

namespace pgherd::cluster_document {

// `section`: where `care` was read from. Mistakes are noted there.
void check_new_values(const Care& care, const Section& section);

// Notes a control character in the value of `key`. Most texts end up in a file that has an entry in each
// line.
void check_one_line(const Section& section, std::string_view key, std::string_view text,
                    std::string_view allowed = {});

// Each entry of `pg_hba` and `pg_ident` is one line. `postgresql`: that section of the dynamic configuration.
void check_access_rules(const Section& postgresql);

}  // namespace pgherd::cluster_document
