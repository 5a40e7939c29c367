// Reading cluster.yml and the section `pgherd` of the configuration.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/spec/access.h"
#include "cluster/spec/client_rules.h"
#include "cluster/spec/cron.h"
#include "cluster/spec/doubts.h"
#include "cluster/spec/form.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/metric_queries.h"
#include "cluster/spec/new_input.h"
#include "cluster/spec/pooler_settings.h"
#include "cluster/spec/quantities.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/endpoint.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

using namespace cluster_document;

// What a document has and a stored configuration has not.
struct Written {
    const std::map<std::string, std::string>& spellings;
    std::multimap<std::string, std::string>& doubts;
};

class Reader {
  public:
    Reader(Section section, const Written* written) : section_(std::move(section)), written_(written) {}

    void operator()(std::string_view key, bool& field, std::string_view) {
        expect_value(key);
        section_.read(key, field);
    }
    void operator()(std::string_view key, std::optional<bool>& field, std::string_view) {
        expect_value(key);
        if (section_.has(key)) section_.read(key, field.emplace());
    }
    void operator()(std::string_view key, std::string& field, std::string_view) {
        section_.read(key, field);
        respell(key, field);
        if (!written_ || std::ranges::count(kSchedules, key) == 0) return expect_value(key);
        known_.emplace_back(key);
        if (is_left_empty(key) || field == "never" || plain_scalar(field) == false) field.clear();
    }
    void operator()(std::string_view key, std::vector<std::string>& field, std::string_view) {
        known_.emplace_back(key);
        section_.read(key, field);
        for (std::size_t at = 0; at < field.size(); ++at) respell(fmt::format("{}[{}]", key, at), field[at]);
    }
    // PostgreSQL's and PgBouncer's booleans become on and off. The type of `myapp.country` is not known.
    void operator()(std::string_view key, std::map<std::string, std::string>& field, std::string_view) {
        known_.emplace_back(key);
        section_.read(key, field);
        const Section settings = section_.section(key);
        for (const auto& [name, json] : settings.object()) {
            const std::string inner = fmt::format("{}.{}", key, std::string_view(name));
            if (json.is_null()) doubt(inner, "has no value and is not set; for an empty string, write \"\"");
            if (json.is_number() || (json.is_bool() && name.contains('.'))) respell(inner, field[name]);
        }
    }
    void operator()(std::string_view key, Duration& field, std::string_view) {
        expect_value(key);
        if (!read_with_unit(key, field, parse_period, "seconds")) section_.read(key, field);
    }
    void operator()(std::string_view key, int& field, std::string_view, Range range) {
        expect_value(key);
        int number = field;
        section_.read(key, number);
        if (section_.has(key) && (number < range.least || number > range.most))
            return section_.mistake(
                key, fmt::format("expected a number from {} to {}, got {}", range.least, range.most, number));
        field = number;
    }
    void operator()(std::string_view key, Bytes field, std::string_view) {
        expect_value(key);
        if (!read_with_unit(key, field.value, parse_size, "bytes")) section_.read_bytes(key, field.value);
    }
    template <class Value, std::size_t N>
    void operator()(std::string_view key, Choice<Value, N> field, std::string_view) {
        expect_value(key);
        const Json* json = section_.find(key);
        if (!json) return;
        const std::string text = scalar_text(*json).value_or("");  // YAML reads `off` as false
        std::string words;
        for (const auto& [word, value] : field.words) {
            if (text == word) {
                field.value = value;
                return;
            }
            words += fmt::format("{}{}", words.empty() ? "" : ", ", word);
        }
        section_.mistake(key, fmt::format("expected one of {}, got {}", words, describe(*json)));
    }
    template <class Entry>
        requires requires(Reader& reader, Entry& entry) { form(reader, entry); }
    void operator()(std::string_view key, Entry& field, std::string_view) {
        known_.emplace_back(key);
        if (!read_switch(key, field)) read_form(section_.section(key), field, written_);
    }
    template <class Entry>
        requires(!std::same_as<Entry, std::string>)
    void operator()(std::string_view key, std::map<std::string, Entry>& field, std::string_view) {
        known_.emplace_back(key);
        const Section entries = section_.section(key);
        for (const auto& [name, json] : entries.object()) {
            if (name.empty() || name.size() > kLongestName)
                entries.mistake(name, fmt::format("a name must be 1 to {} bytes long", kLongestName));
            read_form(entries.section(std::string_view(name)), field[std::string(name)], written_);
        }
    }

    template <class Value>
    static void read_form(const Section& section, Value& value, const Written* written = nullptr) {
        Reader reader(section, written);
        form(reader, value);
        reader.refuse_others();
    }

  private:
    bool is_left_empty(std::string_view key) const {
        return section_.object().contains(key) && !section_.has(key);
    }

    void doubt(std::string_view key, std::string_view what) const {
        if (written_) written_->doubts.emplace(section_.path_of(key), what);
    }

    void expect_value(std::string_view key) {
        known_.emplace_back(key);
        if (is_left_empty(key)) doubt(key, "has no value, so the default applies");
    }

    // YAML takes `no` for a boolean and `1.10` for a number, but as names they must stay what was typed.
    void respell(std::string_view key, std::string& text) const {
        if (!written_) return;
        const auto found = written_->spellings.find(section_.path_of(key));
        if (found != written_->spellings.end() && scalar_text(plain_scalar(found->second)) == text)
            text = found->second;
    }

    bool read_with_unit(std::string_view key, auto& field, auto parse, std::string_view expected) const {
        const Json* json = section_.find(key);
        if (!json || !json->is_string() || scalar_int(*json)) return false;
        if (const auto quantity = parse(json->get_string()))
            field = *quantity;
        else
            section_.mistake(key, fmt::format("expected {}, but {}", expected, quantity.error().message));
        return true;
    }

    // `tls: off` is short for `tls: {enabled: off}`.
    bool read_switch(std::string_view key, auto& field) const {
        const Json* json = section_.find(key);
        if constexpr (requires { field.enabled; })
            if (json && json->is_bool()) {
                field.enabled = json->get_bool();
                return true;
            }
        return false;
    }

    void refuse_others() const {
        bool listed = false;
        for (const auto& [key, value] : section_.object()) {
            if (std::ranges::contains(known_, std::string_view(key))) continue;
            if (written_ && section_.path_of(key).starts_with("x-"))
                continue;  // at the top, it holds anchors
            std::string hint;
            if (const std::string_view near = nearest_word(key, known_); !near.empty())
                hint = fmt::format("; did you mean \"{}\"?", near);
            else if (!std::exchange(listed, true))
                hint = fmt::format("; valid keys are {}", fmt::join(known_, ", "));
            section_.mistake(key, "unrecognized key" + hint);
        }
    }

    Section section_;
    const Written* written_;
    std::vector<std::string_view> known_;
};

bool is_absent(const auto& wishes, const std::string& name) {
    const auto found = wishes.find(name);
    return found != wishes.end() && found->second.absent;
}

// What each key allows by itself, but not together with the others.
void check_databases(const Care& care, const Section& section) {
    for (const auto& [name, database] : care.databases) {
        if (name == "pgbouncer" || name == "template0" || name == "template1")
            section.mistake(name, "this name is reserved by PostgreSQL or PgBouncer");
        if (name == "postgres" && !database.init_sql.empty())
            section.mistake(
                name + ".init_sql",
                "this database always exists, so the SQL would never run; move it to another database");
        if (is_absent(care.users, database.owner))
            section.mistake(
                name + ".owner",
                fmt::format("the user \"{}\" is marked absent; specify another owner", database.owner));
    }
}

void check_users(const Care& care, const Section& section) {
    for (const auto& [name, user] : care.users) {
        if (name.starts_with("pg_") || name.starts_with("pgherd_"))
            section.mistake(name, "names that begin with pg_ or pgherd_ are reserved");
        if (!has_plain_name(name))
            section.mistake(name, "a name must not contain control characters or begin with \"/\"");
        for (const std::string& place : user.from)
            if (!is_place(place))
                section.mistake(
                    name + ".from",
                    fmt::format("\"{}\" is not a network (10.0.0.0/8), address or host name", place));
        for (const std::string& right : user.rights)
            if (!std::ranges::contains(kRights, std::string_view(right)))
                section.mistake(name + ".rights",
                                fmt::format("\"{}\" is not one of {}", right, fmt::join(kRights, ", ")));
        if (!user.password.empty() && !user.password.starts_with("SCRAM-SHA-256$"))
            section.mistake(
                name + ".password",
                "expected a SCRAM hash (SCRAM-SHA-256$…); for a clear-text password, use password_file");
        if (user.inherit == false && !(user.reads.empty() && user.writes.empty()))
            section.mistake(
                name + ".inherit",
                "cannot be false together with `reads` or `writes`, whose privileges are inherited");
        if (!user.password.empty() && !user.password_file.empty())
            section.mistake(name + ".password_file", "cannot be used together with \"password\"");
        for (const auto& [key, databases] : {std::pair{".reads", &user.reads}, {".writes", &user.writes}})
            for (const std::string& database : *databases)
                if (is_absent(care.databases, database))
                    section.mistake(name + key,
                                    fmt::format("the database \"{}\" is marked absent", database));
    }
}

void check_backup(const BackupWish& backup, const Section& section) {
    for (const auto& [name, repository] : backup.repositories)
        check_repository(repository, section.section("repositories").section(name));
    // Earlier releases have stored an origin unchecked. They knew neither of these keys.
    if (const RepositoryWish& origin = backup.origin.repository;
        origin.type != RepositoryType::automatic || origin.credentials != RepositoryLogin::key)
        check_repository(origin, section.section("origin").section("repository"));
    for (const auto& [key, line] : {std::pair{"full", &backup.full},
                                    {"differential", &backup.differential},
                                    {"incremental", &backup.incremental},
                                    {"verify", &backup.verify}})
        if (const auto schedule = parse_cron(*line); !line->empty() && !schedule)
            section.mistake(key, schedule.error().message);
    if (backup.keep < std::chrono::hours(24))
        section.mistake("keep", "expected at least one day, with a unit, such as 14d");
}

void check_site(const Care& care, const Section& section) {
    const SiteWish& site = care.site;
    if (const auto address = parse_endpoint(site.address, 1); !site.address.empty() && !address)
        section.mistake("address", address.error().message);
    for (const std::string& peer : site.peers)
        if (const auto address = parse_endpoint(peer, 1); !address)
            section.mistake("peers", address.error().message);
    if (site.source == SiteSource::repository && care.backup.repositories.empty())
        section.mistake("source",
                        "`repository` requires the other site's repository in `backup.repositories`");
    // recovery_min_apply_delay counts milliseconds in 32 bits.
    if (site.delay > std::chrono::days(24)) section.mistake("delay", "expected at most 24d");
}

void check_care(const Care& care, const Section& section) {
    check_databases(care, section.section("databases"));
    check_users(care, section.section("users"));
    check_backup(care.backup, section.section("backup"));
    check_site(care, section.section("site"));
    check_client_rules(care, section);
    check_metric_queries(care.monitoring.queries, section);
    if (const std::string& password = care.monitoring.password;
        !password.empty() && !password.starts_with("$2"))
        section.section("monitoring")
            .mistake("password",
                     "expected a bcrypt hash ($2y$…); `htpasswd -nB prometheus` prints one after the colon");
}

// For documents and for configurations that are about to be written, but not for stored ones.
void check_new(const Care& care, const Section& section) {
    check_new_values(care, section);
    if (!care.pooler.settings.empty())
        check_pooler_settings(care.pooler, section.section("pooler").section("settings"));
}

// Whether `value` is neither a switch nor has any key of the spec's `section`.
template <class Wish>
bool is_foreign_to(Wish& section, const Json& value) {
    bool resembles = scalar_bool(value).has_value();
    const auto compare = [&](std::string_view key, const auto&...) {
        resembles = resembles || (value.is_object() && value.get_object().contains(key));
    };
    form(compare, section);
    return !resembles;
}

// Patroni ignores unknown keys, so `tls.required` in place of `pgherd.tls.required` would silently do
// nothing. Other programs keep their own data there, such as `monitoring: {team: a}`. That is accepted,
// except under the names of sections that restrict access, where it is more likely to be a misspelling.
void refuse_keys_of_a_spec(const Section& top) {
    const auto refuse = [&](std::string_view key, std::string_view meant) {
        if (top.has(key)) top.mistake(key, fmt::format("has no effect here; did you mean \"{}\"?", meant));
    };
    const auto refuse_care = [&](std::string_view key, auto&& field, const auto&...) {
        if constexpr (requires(Reader& reader) { form(reader, field); })
            if (key != "tls" && key != "ldap" && top.has(key) && is_foreign_to(field, *top.find(key))) return;
        refuse(key, fmt::format("pgherd.{}", key));
    };
    Care care;
    form(refuse_care, care);
    refuse("parameters", "postgresql.parameters");
    refuse("synchronous", "synchronous_mode");
    refuse("synchronous_standbys", "synchronous_node_count");
    refuse("synchronous_strict", "synchronous_mode_strict");
}

// The mistakes of a configuration that is about to be written, one in each line.
std::vector<std::string> new_mistakes(const JsonObject& config) {
    Mistakes mistakes;
    const Section top(config, "", mistakes);
    Care care;
    Reader::read_form(top.section("pgherd"), care);
    check_new(care, top.section("pgherd"));
    check_access_rules(top.section("postgresql"));
    refuse_keys_of_a_spec(top);
    const Status all = mistakes.all();
    return all ? std::vector<std::string>() : split(all.error().message, '\n');
}

void check_synchronous(const ClusterDocument& document, const Section& top) {
    const bool strict = document.synchronous_strict.value_or(false);
    if (strict && document.synchronous == SynchronousMode::off)
        top.mistake("synchronous_strict", "has no effect with `synchronous: off`");
    if (strict && document.members == 1)
        top.mistake("synchronous_strict", "with one member, every commit would wait forever");
    if (document.synchronous_standbys >= document.members)
        top.mistake("synchronous_standbys",
                    fmt::format("must be less than `members`, which is {}", document.members));
}

void check_parameters(const ClusterDocument& document, const Section& section) {
    std::map<std::string, std::string_view> names;
    for (const auto& [name, value] : document.parameters) {
        check_one_line(section, name, name);
        if (value.contains('\0')) section.mistake(name, "a value must not contain a null character");
        if (const auto [first, fresh] = names.emplace(to_lower(name), name); !fresh)
            section.mistake(name,
                            fmt::format("\"{}\" is the same parameter; keep one of them", first->second));
    }
}

}  // namespace

Result<ClusterDocument> read_cluster_document(std::string_view yaml, const std::string& source,
                                              const ParameterCheck& refused, std::vector<Error>* each) {
    PGHERD_TRY(YamlDocument text, read_flawless_yaml(yaml, source));
    Mistakes mistakes(text.places);
    static const JsonObject empty;
    if (!text.json.is_object() && !text.json.is_null())
        mistakes.add(
            "", fmt::format("expected keys such as `members` and `databases`, got {}", describe(text.json)));
    const Section top(text.json.is_object() ? text.json.get_object() : empty, "", mistakes);
    ClusterDocument document;
    // What a new cluster has unless its document says otherwise. In the record of a running cluster, what is
    // missing is off.
    document.care.gateway.enabled = true;
    document.care.pooler.enabled = document.care.tls.enabled = document.care.monitoring.enabled = true;
    const Written written{.spellings = text.spellings, .doubts = document.doubts};
    Reader::read_form(top, document, &written);
    document.names_backup = top.has("backup");
    if (document.name.find('/') != std::string::npos)
        top.mistake("name", fmt::format("\"{}\" must not contain \"/\"", document.name));
    check_one_line(top, "name", document.name);
    check_synchronous(document, top);
    check_parameters(document, top.section("parameters"));
    check_care(document.care, top);
    check_new(document.care, top);
    refuse_empty_from(top.section("users"));
    if (refused && !document.parameters.empty())
        for (const auto& [name, why] : refused(document)) top.section("parameters").mistake(name, why);
    if (each) *each = mistakes.each();
    PGHERD_CHECK(mistakes.all());
    add_doubts(document, top);
    document.places = std::move(text.places);
    return document;
}

Result<Care> read_care(const JsonObject& config) {
    Mistakes mistakes;
    const Section section = Section(config, "", mistakes).section("pgherd");
    Care care;
    Reader::read_form(section, care);
    check_care(care, section);
    PGHERD_CHECK(mistakes.status());
    return care;
}

bool is_key_of_care(std::string_view name) {
    bool found = false;
    const auto compare = [&](std::string_view key, const auto&...) { found = found || key == name; };
    Care care;
    form(compare, care);
    return found;
}

Status check_new_care(const JsonObject& config, const JsonObject& before) {
    const Json* wanted = config.if_contains("pgherd");
    const Json* present = before.if_contains("pgherd");
    if (!wanted || !present || *wanted != *present) {
        PGHERD_CHECK(read_care(config));
        const auto in_force = read_care(with_site_accounts(config));
        if (!in_force && !config.contains("standby_cluster") && read_care(with_site_accounts(before)))
            return invalid("with the other site's accounts, " + in_force.error().message);
    }
    const std::vector<std::string> mistakes = new_mistakes(config);
    if (mistakes.empty()) return {};
    const std::vector<std::string> known = new_mistakes(before);
    for (const std::string& mistake : mistakes)
        // The last line of a list that is cut short names no key, and may stand for new mistakes.
        if (!mistake.starts_with("key ") || std::ranges::count(known, mistake) == 0) return invalid(mistake);
    return {};
}

}  // namespace pgherd
