#include "cluster/model/wal_dir.h"

#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {

std::string wal_dir_of(const AgentConfig& config) {
    return text_in(object_or_empty(config.document, "postgresql"), "wal_dir");
}

bool may_keep_wal(const std::string& wal_dir, const std::string& data_dir) {
    const auto plain = [](const std::string& path) {
        std::string text;
        for (const std::string& part : split(path, '/'))
            if (!part.empty() && part != ".") text += part + "/";
        return text;
    };
    return wal_dir.starts_with('/') && !plain(wal_dir).contains("../") &&
           !plain(wal_dir).starts_with(plain(data_dir));
}

}  // namespace pgherd
