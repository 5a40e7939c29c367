// Backups of the cluster, and the archive of its WAL.
//
// Every member has pgBackRest's configuration, so that each can archive once it is the primary. The steward
// beside the primary does the rest: it tells the repositories of the cluster, makes the backups that are due,
// and carries out what people ask for. There is one at a time. All that it must remember is in the
// repositories: a steward that is killed leaves a backup that the next one goes on with.
#pragma once

#include <optional>
#include <string>

#include "postgres/backups/catalog.h"
#include "steward/backup/backup_source.h"
#include "steward/backup/pgbackrest.h"
#include "steward/core/agent_api.h"
#include "steward/core/duty.h"
#include "steward/core/orders.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class BackupDuty : public Duty {
  public:
    explicit BackupDuty(const Tools& tools)
        : tools_(tools),
          pgbackrest_(tools),
          agent_(tools.loop, tools.settings.agent),
          source_(tools, agent_) {}

    std::string_view name() const override { return "backup"; }
    Async<Report> attend(News& news) override;
    void show_metrics(Exposition& metrics) const override;
    void show(JsonObject& shown) const override;

  private:
    struct Archive {
        std::int64_t waiting = 0;  // bytes of WAL that are not in the repository yet
        Duration behind{};         // for how long the oldest of them has been waiting
        std::string timeline;      // of the primary, as in the names of WAL files
        std::string trouble;       // why they wait; empty = they are on their way
        bool stands_still() const;
        std::string backlog() const;  // for people
    };

    std::optional<std::string> next_order() const;
    Async<void> name_repository();
    Async<Report> attend_to_primary(News& news);
    Async<void> make_due_backup(News& news);
    // Fails only if there is no repository that can be used.
    Async<void> look();
    Async<void> tell_repositories();
    Async<void> look_at_archive();
    Async<void> complete_archive();
    asio::awaitable<void> carry_out(News& news, std::string id);
    asio::awaitable<void> await_restore(News& news);
    Async<std::string> back_up(News& news, care::DueBackup backup, std::function<void(std::string)> progress);
    Async<void> read_files(News& news, const care::DueBackup& backup, std::vector<std::string> options,
                           const std::function<void(const std::string&)>& say);
    std::string summary() const;

    const Tools& tools_;
    PgBackRest pgbackrest_;
    AgentApi agent_;
    BackupSource source_;
    Orders orders_{"backup", [this] { on_change(); }};
    std::optional<care::Inventory> inventory_;
    Archive archive_;
    std::string work_;                // what is under way
    std::string completed_timeline_;  // on which the archive was completed last
    std::uint64_t failures_ = 0;
    bool cleared_ = false;
};

}  // namespace pgherd::steward
