// Backups of the cluster, and the archive of its WAL.
//
// Every member has pgBackRest's configuration, so that each can archive once it is the primary. The steward
// beside the primary does the rest: it watches the archive, makes the backups that are due, and carries out
// what people ask for. One such job runs at a time, in the background, so the watch never pauses.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "postgres/backups/schedule.h"
#include "postgres/backups/window.h"
#include "steward/backup/archive_watch.h"
#include "steward/backup/backup_source.h"
#include "steward/backup/upgrade_outlook.h"
#include "steward/core/agent_api.h"
#include "steward/core/duty.h"
#include "steward/core/orders.h"

namespace pgherd::steward {

class BackupDuty : public Duty {
  public:
    explicit BackupDuty(const Tools& tools);

    std::string_view name() const override { return "backup"; }
    Async<Report> attend(News& news) override;
    std::string stuck() const override;
    void show_metrics(Exposition& metrics) const override;
    void show(JsonObject& shown) const override;

  private:
    using Backups = std::map<int, care::DueBackup>;  // by their repositories
    struct Job {
        std::optional<std::string> order;
        bool restores = false;
        std::string work;  // what it does now
        std::optional<Result<std::string>> outcome;
    };
    struct Failure {
        std::string text;
        Duration pause{};
        Instant next_attempt;
    };

    Async<Report> attend_without_repository(const Situation& now);
    Async<Report> attend_to_standby(const Situation& now);
    Async<Report> attend_to_primary(News& news);
    Async<void> look(const Situation& now, bool at_once);
    Async<void> name_repository();
    bool will_pass(const Error& why);
    bool notice_upgrade();
    void end_job();
    Async<void> begin_job(News& news);
    Async<Backups> due_backups(BackupWish wish);
    void spawn(News& news, Job job, Async<std::string> work);
    asio::awaitable<void> run_job(News& news, Async<std::string> work);
    asio::awaitable<std::string> await_reason_to_stop(News& news);
    Async<std::string> back_up(News& news, Backups backups);
    Async<std::string> restore(News& news, std::string id);
    bool takes_over() const;
    void progress(std::string text);
    Report report() const;

    const Tools& tools_;
    PgBackRest pgbackrest_;
    AgentApi agent_;
    BackupSource source_;
    Repositories repositories_;
    ArchiveWatch watch_;
    UpgradeOutlook outlook_;
    Orders orders_;
    Tasks tasks_;
    std::optional<Job> job_;
    std::map<int, Failure> failed_;  // the last backup that was due in each repository, if it has failed
    Status looked_;
    bool changing_ = false;  // that look has failed, but only for a moment
    std::optional<care::Window> window_;
    std::optional<BackupWish> wish_;  // at the last look
    std::string wrong_name_;          // of a database, and what to do about it
    Instant next_look_;
    std::optional<Duration> look_took_;
    Timer overdue_;
    bool stuck_ = false;
    std::optional<Instant> waits_since_;  // for a promotion or a configuration
    int major_ = 0;                       // of the data that was last seen here
    std::uint64_t failures_ = 0;
    bool cleared_ = false;
    bool unconfigured_ = false;  // the last report said why pgBackRest cannot be configured
};

}  // namespace pgherd::steward
