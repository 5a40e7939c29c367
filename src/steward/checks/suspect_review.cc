#include "steward/checks/suspect_review.h"

#include "steward/checks/file_owners.h"
#include "steward/checks/peer_files.h"
#include "steward/checks/vitals_queries.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using care::Ruling;
using care::Suspect;

Result<std::vector<care::PageSeen>> own_pages(const DataFiles& files, const std::vector<Suspect>& suspects) {
    std::vector<care::PageSeen> pages;
    for (const Suspect& suspect : suspects) {
        PGHERD_TRY(const care::PageSeen page, read_page(files, suspect.path, suspect.block));
        pages.push_back(page);
    }
    return pages;
}

// One ruling for each suspect, whose state and horizon it updates.
Async<std::vector<Ruling>> weigh_all(Worker& worker, DataFiles files, sql::Connection& home,
                                     sql::Connection* peer, std::vector<Suspect>& suspects) {
    PGHERD_CO_TRY(const WalProgress progress, co_await read_own_progress(home));
    Lsn peer_position;
    if (peer) {
        PGHERD_CO_TRY(peer_position, co_await read_peer_position(*peer));
    }
    auto read_own = [files, suspects] { return own_pages(files, suspects); };
    PGHERD_CO_TRY(const auto own, co_await on_disk(worker, std::move(read_own)));
    std::vector<care::PageSeen> others;
    if (peer) {
        PGHERD_CO_TRY(others, co_await peer_pages(*peer, suspects));
    }
    std::vector<Ruling> rulings;
    for (std::size_t i = 0; i < suspects.size(); ++i) {
        Suspect& suspect = suspects[i];
        care::PageEvidence evidence{own[i], progress.redo, progress.position, std::nullopt, peer_position};
        if (peer) evidence.peer = others[i];
        suspect.state = own[i].state;
        Ruling ruling = care::weigh_suspect(suspect, evidence);
        if (!peer && suspect.needs_peer() && !suspect.is_damage()) ruling = Ruling::dismiss;
        if (peer && (ruling == Ruling::confirm || !suspect.horizon.valid()))
            suspect.horizon = std::max(progress.position, peer_position);
        rulings.push_back(ruling);
    }
    co_return rulings;
}

}  // namespace

Async<std::vector<Suspect>> review_suspects(const Tools& tools, Worker& worker, DataFiles files,
                                            sql::Connection* peer, std::vector<Suspect> suspects) {
    PGHERD_CO_TRY(const auto home, co_await enter_as_guest(tools, std::string(care::kHomeDatabase)));
    PGHERD_CO_TRY(const auto rulings, co_await weigh_all(worker, std::move(files), *home, peer, suspects));
    std::vector<std::string> paths;
    for (std::size_t i = 0; i < suspects.size(); ++i)
        if (rulings[i] == Ruling::confirm || (rulings[i] == Ruling::postpone && suspects[i].is_damage()))
            paths.push_back(suspects[i].path);
    PGHERD_CO_TRY(const auto owners, co_await find_file_owners(tools, *home, std::move(paths)));
    std::vector<Suspect> remaining;
    for (std::size_t i = 0; i < suspects.size(); ++i) {
        Suspect& suspect = suspects[i];
        if (rulings[i] == Ruling::dismiss) continue;
        if (const auto found = owners.find(suspect.path); found != owners.end()) {
            const FileOwner& owner = found->second;
            if (!owner.exists || (!owner.logged && suspect.needs_peer())) continue;
            suspect.object = owner.name;
            if (rulings[i] == Ruling::confirm && !suspect.is_damage()) ++suspect.confirmations;
        }
        remaining.push_back(std::move(suspect));
    }
    co_return remaining;
}

}  // namespace pgherd::steward
