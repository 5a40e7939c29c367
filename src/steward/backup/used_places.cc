#include "steward/backup/used_places.h"

#include <algorithm>

#include "lib/base/files.h"
#include "postgres/host/identity.h"

namespace pgherd::steward {

void fields(Codec& codec, UsedPlaces::Note& note) {
    codec.always("system_id", note.system_id);
    codec.always("places", note.places);
}

Result<UsedPlaces::Note> UsedPlaces::read() const {
    PGHERD_TRY(const auto text, read_if_there(path()));
    return parse_as<Note>(text.value_or("")).value_or(Note{});
}

void UsedPlaces::write(const Note& note) const {
    static_cast<void>(tools_.write_file(path(), write_json(note)));
}

Result<bool> UsedPlaces::contains(std::uint64_t system_id, const RepositoryWish& repository) const {
    PGHERD_TRY(const Note note, read());
    return note.system_id == std::to_string(system_id) &&
           std::ranges::count(note.places, repository.place()) > 0;
}

void UsedPlaces::add(std::uint64_t system_id, const RepositoryWish& repository) const {
    auto note = read();
    if (!note) return;
    if (note->system_id != std::to_string(system_id)) *note = {.system_id = std::to_string(system_id)};
    if (std::ranges::count(note->places, repository.place()) > 0) return;
    note->places.push_back(repository.place());
    write(*note);
}

void UsedPlaces::keep_only(const std::map<std::string, RepositoryWish>& repositories) const {
    auto note = read();
    const auto is_gone = [&](const std::string& place) {
        return std::ranges::none_of(repositories,
                                    [&](const auto& entry) { return entry.second.place() == place; });
    };
    if (note && std::erase_if(note->places, is_gone) > 0) write(*note);
}

}  // namespace pgherd::steward
