// The port SiteHost on this machine.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "cluster/ports/site_host.h"

namespace pgherd::app {

class LocalSiteHost final : public SiteHost {
  public:
    // `config` outlives it.
    explicit LocalSiteHost(const AgentConfig& config) : config_(config) {}

    std::optional<SiteSecrets> kept_secrets() override;
    Status keep_secrets(const std::optional<SiteSecrets>& secrets) override;
    std::string read_authorities(const std::string& path) override;
    Status prepare_version(int major) override;
    std::vector<std::string> lasting_addresses() override;

  private:
    const AgentConfig& config_;
};

// For a store without a configuration. If the first one names a link, adds the site's state to it and takes
// over the other site's accounts. Fails if the link is unusable, so that no empty cluster is created instead.
Status begin_as_replica_site(AgentConfig& config);

}  // namespace pgherd::app
