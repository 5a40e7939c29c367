#include "steward/main/duties.h"

#include "steward/backup/backup_duty.h"
#include "steward/backup/pgbackrest_ports.h"
#include "steward/backup/standby_duty.h"
#include "steward/backup/verify_duty.h"
#include "steward/checks/check_duties.h"
#include "steward/core/order_file.h"
#include "steward/duties/access_duty.h"
#include "steward/duties/accounts_duty.h"
#include "steward/duties/binaries_duty.h"
#include "steward/duties/certificates_duty.h"
#include "steward/duties/collations_duty.h"
#include "steward/duties/disk_duty.h"
#include "steward/duties/machines_duty.h"
#include "steward/duties/metrics_duty.h"
#include "steward/duties/restart_duty.h"
#include "steward/duties/sequences_duty.h"
#include "steward/duties/server_log_duty.h"
#include "steward/duties/warm_up_duty.h"
#include "steward/gateway/gateway_duty.h"
#include "steward/gateway/lost_hosts_duty.h"
#include "steward/import_sql/workplace.h"
#include "steward/pooler/pooler_duty.h"
#include "steward/upgrade/upgrade_duty.h"

namespace pgherd::steward {

std::vector<std::unique_ptr<Duty>> make_duties(const Tools& tools) {
    std::vector<std::unique_ptr<Duty>> duties;
    const auto pooler_files = make_pooler_files(tools);
    duties.push_back(
        make_pooler_duty(tools, pooler_files));  // the first, as clients may be waiting for a new steward
    duties.push_back(std::make_unique<CertificatesDuty>(tools));
    duties.push_back(std::make_unique<AccountsDuty>(tools));
    duties.push_back(std::make_unique<AccessDuty>(tools));
    duties.push_back(make_pooler_login_duty(tools));
    duties.push_back(make_standby_pooler_duty(tools, pooler_files));
    duties.push_back(make_gateway_duty(tools));
    duties.push_back(std::make_unique<LostHostsDuty>(tools));
    duties.push_back(std::make_unique<WarmUpDuty>(tools));
    duties.push_back(std::make_unique<SequencesDuty>(tools));
    duties.push_back(std::make_unique<DiskDuty>(tools));
    if (!tools.settings.machines_report.empty()) duties.push_back(std::make_unique<MachinesDuty>(tools));
    duties.push_back(std::make_unique<CollationsDuty>(tools));
    duties.push_back(std::make_unique<MetricsDuty>(tools));
    const auto pgbackrest = std::make_shared<PgBackRestPorts>(tools);
    duties.push_back(std::make_unique<BackupDuty>(
        BackupDuty::Ports{tools.loop.context(), tools.loop.clock(), tools.agent, pgbackrest, pgbackrest,
                          make_order_file(tools.settings, "backup")}));
    duties.push_back(std::make_unique<VerifyDuty>(tools));
    duties.push_back(std::make_unique<StandbyDuty>(tools));
    duties.push_back(std::make_unique<RestartDuty>(tools.loop.clock(), tools.log, tools.agent));
    duties.push_back(std::make_unique<BinariesDuty>(tools));
    duties.push_back(std::make_unique<ServerLogDuty>(tools));
    duties.push_back(std::make_unique<UpgradeDuty>(tools));
    duties.push_back(make_import_duty(tools));
    for (auto& check : make_check_duties(tools)) duties.push_back(std::move(check));
    return duties;
}

}  // namespace pgherd::steward
