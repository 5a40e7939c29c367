// The ports of backup_ports.h on the real pgBackRest and PostgreSQL.
#pragma once

#include <map>
#include <string>

#include "steward/backup/archive_watch.h"
#include "steward/backup/backup_ports.h"
#include "steward/backup/backup_source.h"
#include "steward/backup/upgrade_outlook.h"

namespace pgherd::steward {

class PgBackRestPorts final : public Archive, public BackupWork {
  public:
    explicit PgBackRestPorts(const Tools& tools) : tools_(tools) {}

    int data_major() const override { return tools_.data_major(); }
    asio::awaitable<bool> follow_version(BackupWish wish) override;
    Async<void> switch_off(bool has_primary) override;
    Async<std::string> place_for_repository() override;
    Result<bool> configure(const Situation& now) override;
    Async<bool> prepare_to_lead(SituationPtr now) override;
    Async<void> limit_queue(std::int64_t most) override { return watch_.limit_queue(most); }
    Async<void> look(Look look) override;
    void forget() override { watch_.forget(); }
    Async<Duration> schedule_shift(BackupWish wish) override;
    const std::vector<care::Repository>& repositories() const override { return repositories_.all(); }
    Access access() const override;
    bool lacks_permit() const override { return repositories_.may_be_written() && !may_archive(tools_); }
    Backlog backlog() const override { return watch_.backlog(); }
    std::string broken(const care::Repository& repository) const override {
        return watch_.broken(repository);
    }
    std::string obstacle() const override { return wrong_name_; }
    Concerns concerns() const override;
    void show(api::DutyReport& report) const override;

    Async<Achievement> back_up(int repository, care::DueBackup backup, News& news,
                               Progress progress) override;
    Async<void> expire(int repository, Duration keep) override;
    Async<Restored> restore(api::Order order, const News& news, Progress progress) override;
    Exchange exchange(const Restored& restored) const override;
    std::string former_data() const override;
    Async<void> clear_restore() override;

  private:
    // Returns whether kept WAL is still waiting to be archived.
    Async<bool> permit_kept_wal(const api::ClusterMember& self);

    const Tools& tools_;
    PgBackRest pgbackrest_{tools_};
    BackupSource source_{tools_};
    Repositories repositories_{tools_, pgbackrest_};
    ArchiveWatch watch_{tools_, pgbackrest_, repositories_};
    UpgradeOutlook outlook_{tools_};
    std::map<std::string, std::string> damaged_members_;
    bool has_own_directory_only_ = false;  // as its repository
    std::string copy_;
    std::string wrong_name_;  // of a database, and what to do about it
    int major_ = 0;           // of the data that was last seen here
};

}  // namespace pgherd::steward
