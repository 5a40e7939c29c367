#include "cluster/spec/new_input.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/spec/form.h"
#include "lib/base/characters.h"
#include "lib/base/text.h"

namespace pgherd::cluster_document {
namespace {

// As in `tls: off`, where all keys of the section have their defaults.
bool is_switch(const Section& section, std::string_view key) {
    return section.has(key) && section.find(key)->is_bool();
}

// Checks each value by its type, so that a key that is added to the form is checked, too.
class ValueCheck {
  public:
    explicit ValueCheck(Section section) : section_(std::move(section)) {}

    void operator()(std::string_view, const auto&, std::string_view, Range = {}) const {}
    void operator()(std::string_view key, std::string& text, std::string_view) const {
        // Passwords have checks that do not quote them, and a schedule is parsed and written nowhere.
        if (key != "password" && std::ranges::count(kSchedules, key) == 0) check_text(key, text);
    }
    void operator()(std::string_view key, std::vector<std::string>& list, std::string_view) const {
        if (key == "pg_hba") return;  // has checks that do not quote it
        for (const std::string& text : list) check_text(key, text);
    }
    void operator()(std::string_view key, Duration& duration, std::string_view) const {
        if (duration < Duration::zero()) section_.mistake(key, "a duration cannot be negative");
    }
    void operator()(std::string_view key, Bytes size, std::string_view) const {
        if (size.value < 0) section_.mistake(key, "a size cannot be negative");
    }
    template <class Entry>
        requires requires(ValueCheck& check, Entry& entry) { form(check, entry); }
    void operator()(std::string_view key, Entry& field, std::string_view) const {
        if (is_switch(section_, key)) return;
        ValueCheck inner(section_.section(key));
        form(inner, field);
    }
    template <class Entry>
        requires(!std::same_as<Entry, std::string>)
    void operator()(std::string_view key, std::map<std::string, Entry>& field, std::string_view) const {
        const ValueCheck entries(section_.section(key));
        for (auto& [name, entry] : field) {
            if constexpr (requires { entry.absent; })
                if (entry.absent) continue;  // what exists under a bad name can be dropped
            check_one_line(entries.section_, name, name);
            entries(name, entry, "");
        }
    }

  private:
    void check_text(std::string_view key, const std::string& text) const {
        if (!key.ends_with("sql"))
            check_one_line(section_, key, text);
        else if (text.contains('\0'))
            section_.mistake(key, "SQL must not contain a null character");
    }

    Section section_;
};

// A number without a unit counts bytes or seconds. Below `least`, its writer has thought of another unit.
struct BareNumber {
    std::string_view section;
    std::string_view key;
    std::int64_t least;
    bool bytes;
};
constexpr std::array<BareNumber, 5> kBareNumbers{{{"backup", "queue", 16 << 20, true},
                                                  {"disk", "reserve", 1 << 20, true},
                                                  {"pooler", "max_lag", 8192, true},
                                                  {"tls", "lifetime", 3600, false},
                                                  {"tls", "ca_lifetime", 86400, false}}};

void check_units(const Care& care, const Section& top) {
    for (const BareNumber& rule : kBareNumbers) {
        if (is_switch(top, rule.section)) continue;
        const Section section = top.section(rule.section);
        std::string text;
        section.read(rule.key, text);
        std::erase(text, '_');
        if (trim(text).find_first_not_of("0123456789.") != std::string::npos) continue;
        const bool zero = text.find_first_of("123456789") == std::string::npos;
        if (!zero && parse_bytes(text).value_or(rule.least) < rule.least)
            section.mistake(
                rule.key,
                rule.bytes
                    ? fmt::format("without a unit, this is {0} bytes; write {0}MB or {0}GB", trim(text))
                    : fmt::format("without a unit, this is {0} seconds; write {0}h or {0}d", trim(text)));
    }
    for (const auto& [key, lifetime] :
         {std::pair{"tls.lifetime", care.tls.lifetime}, {"tls.ca_lifetime", care.tls.ca_lifetime}})
        if (lifetime == Duration::zero()) top.mistake(key, "a certificate needs a lifetime, such as 30d");
}

// SCRAM-SHA-256$<iterations>:<salt>$<stored key>:<server key>. PostgreSQL takes anything else for a password
// in clear.
bool is_whole_verifier(std::string_view text) {
    constexpr std::size_t kKeyLength = 32;
    const auto parts = split(text, '$');
    if (parts.size() != 3 || find_control_character(text)) return false;
    const auto how = split(parts[1], ':');
    const auto keys = split(parts[2], ':');
    const auto length = [](const std::string& base64) {
        return base64.size() % 4 == 0 ? base64_decode(base64).value_or("").size() : 0;
    };
    if (how.size() != 2 || keys.size() != 2) return false;
    const std::uint64_t iterations = parse_uint(how[0]).value_or(0);
    return iterations > 0 && std::in_range<int>(iterations) && length(how[1]) > 0 &&
           length(keys[0]) == kKeyLength && length(keys[1]) == kKeyLength;
}

// $2y$<cost>$<salt and hash>
bool is_whole_bcrypt_hash(std::string_view text) {
    constexpr std::string_view kLetters = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    const auto parts = split(text, '$');
    if (parts.size() != 4 || parts[1].size() > 2 || parts[2].size() != 2) return false;
    const std::uint64_t cost = parse_uint(parts[2]).value_or(0);
    return cost >= 4 && cost <= 31 && parts[3].size() == 53 &&
           parts[3].find_first_not_of(kLetters) == std::string::npos;
}

void check_name_lengths(const Section& section, std::string_view key, const std::vector<std::string>& names) {
    for (const std::string& name : names)
        if (name.size() > kLongestName)
            section.mistake(key,
                            fmt::format("\"{}\" exceeds PostgreSQL's limit of {} bytes", name, kLongestName));
}

void check_new_user(const std::string& name, const UserWish& user, const Section& section) {
    if (name == "pgbouncer") section.mistake("", "PgBouncer reserves this name; choose another one");
    if (name == "public" || name == "none")
        section.mistake("", "PostgreSQL reserves this name; choose another one");
    if (user.password.starts_with("SCRAM-SHA-256$") && !is_whole_verifier(user.password))
        section.mistake("password",
                        "incomplete SCRAM hash, which PostgreSQL would treat as a clear-text password; copy "
                        "the complete value of pg_authid.rolpassword");
    check_name_lengths(section, "reads", user.reads);
    check_name_lengths(section, "writes", user.writes);
    check_name_lengths(section, "roles", user.roles);
}

}  // namespace

void check_one_line(const Section& section, std::string_view key, std::string_view text,
                    std::string_view allowed) {
    if (const auto character = find_control_character(text, allowed))
        section.mistake(key, fmt::format("expected one line of text, but \"{}\" has {}", text, *character));
}

void check_new_values(const Care& care, const Section& section) {
    ValueCheck values(section);
    Care shown = care;  // a form shows its fields for writing, too
    form(values, shown);
    check_units(care, section);
    for (const auto& [name, user] : care.users)
        if (!user.absent) check_new_user(name, user, section.section("users").section(name));
    for (const auto& [name, database] : care.databases) {
        const Section place = section.section("databases").section(name);
        check_name_lengths(place, "owner", {database.owner});
        check_name_lengths(place, "extensions", database.extensions);
    }
    if (const std::string& hash = care.monitoring.password;
        hash.starts_with("$2") && !is_whole_bcrypt_hash(hash))
        section.mistake("monitoring.password", "incomplete bcrypt hash; expected 60 characters");
}

void check_access_rules(const Section& postgresql) {
    for (const char* key : {"pg_hba", "pg_ident"}) {
        const Json* rules = postgresql.find(key);
        if (!rules || !rules->is_array()) continue;
        // A rule in `pg_hba` may hold the password for LDAP, so it is not quoted.
        for (const Json& rule : rules->get_array())
            if (const auto character = find_control_character(trim(scalar_text(rule).value_or("")), "\t"))
                postgresql.mistake(
                    key, fmt::format("expected one rule in each entry, but one has {}", *character));
    }
}

}  // namespace pgherd::cluster_document
