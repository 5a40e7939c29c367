#include "platform/charm/options.h"

#include <gtest/gtest.h>

#include "lib/json/difference.h"
#include "lib/json/yaml.h"
#include "platform/charm/backup_table.h"
#include "platform/charm/configuration.h"

namespace pgherd::charm {
namespace {

JsonObject object(std::string_view text) {
    return parse_json_object(text).value();
}

TEST(Options, AreDeclaredWithDefaultsOfTheirTypes) {
    const Json config = parse_yaml(config_yaml(), "config.yaml").value();
    const JsonObject& options = config.at("options").as_object();
    EXPECT_GT(options.size(), 300u);
    for (const auto& [name, option] : options) {
        const Json* usual = option.as_object().if_contains("default");
        if (!usual) continue;
        const std::string type(option.at("type").as_string());
        EXPECT_TRUE(type == "string"    ? usual->is_string()
                    : type == "boolean" ? usual->is_bool()
                    : type == "int"     ? usual->is_int64()
                                        : usual->is_double())
            << name;
    }
}

TEST(Options, SayOnlyWhatIsNotPostgresqlsOwnDefault) {
    const JsonObject config =
        object(R"({"vacuum_vacuum_cost_delay":0.0,"optimizer_jit":false,"logging_log_connections":true})");
    const std::map<std::string, std::string> expected{{"jit", "off"},
                                                      {"log_connections", "on"},
                                                      {"max_replication_slots", "25"},
                                                      {"max_wal_senders", "25"}};
    EXPECT_EQ(Options(config).parameters().value(), expected);
}

TEST(Options, LoadWhatExtensionsNeedFromTheServersStart) {
    const JsonObject config =
        object(R"({"plugin_audit_enable":true,"plugin_pg_stat_statements_enable":true})");
    const auto parameters = Options(config).parameters().value();
    EXPECT_EQ(parameters.at("shared_preload_libraries"), "pgaudit,pg_stat_statements");
    EXPECT_EQ(Options(config).extensions(), (std::vector<std::string>{"pgaudit", "pg_stat_statements"}));
}

TEST(Options, MayBeWrittenWithDashes) {
    const JsonObject config = object(R"({"memory_work_mem":4096,"memory-work-mem":8192})");
    EXPECT_EQ(Options(config).parameters().value().at("work_mem"), "8192");
}

TEST(Options, NameWhatWouldBeRight) {
    const JsonObject range = object(R"({"memory_work_mem":1})"), word = object(R"({"profile":"fast"})");
    EXPECT_EQ(Options(range).parameters().error().message,
              "option \"memory_work_mem\": expected 64 to 2147483647, got \"1\"");
    EXPECT_EQ(Options(word).parameters().error().message,
              "option \"profile\": expected production, testing, got \"fast\"");
}

TEST(MergeDifference, MakesTheOneOfTheOther) {
    JsonObject before = object(R"({"a":{"b":1,"c":2},"d":[1],"e":5})");
    const JsonObject after = object(R"({"a":{"b":1,"x":{}},"d":[2],"f":null})");
    const JsonObject patch = merge_difference(before, object(R"({"a":{"b":1,"x":{}},"d":[2]})"));
    EXPECT_EQ(to_text(patch), R"({"e":null,"a":{"c":null,"x":{}},"d":[2]})");
    merge_patch(before, patch);
    EXPECT_TRUE(merge_difference(before, before).empty());
    EXPECT_FALSE(merge_difference(before, after).empty());
}

TEST(BackupTable, HasTheFormThatScriptsRead) {
    const Json backups =
        parse_json(
            R"([{"label":"20261218-101112F_20261219-010000I","type":"incr","began":"2026-12-19T01:00:00.5+00:00",
        "ended":"2026-12-19T01:00:09+00:00","timeline":2,"lsn":"0/5000100"},
        {"label":"20261218-101112F","type":"full","began":"2026-12-18T10:11:12+00:00","ended":"2026-12-18T10:12:00+00:00",
        "timeline":1,"lsn":"0/3000100"}])")
            .value();
    EXPECT_EQ(
        backup_table({{"bucket", "b"}, {"path", "/pg"}}, from_json_as<std::vector<api::Backup>>(backups)),
        std::string("Storage bucket name: b\n"
                    "Backups base path: /pg/backup/\n"
                    "\n"
                    "backup-id            | action              | status   | reference-backup-id  | LSN "
                    "start/stop       "
                    "   | "
                    "start-time           | finish-time          | timeline | backup-path\n") +
            std::string(173, '-') +
            "\n"
            "2026-12-18T10:11:12Z | full backup         | finished | None                 | 0/3000100        "
            "    "
            "   | "
            "2026-12-18T10:11:12Z | 2026-12-18T10:12:00Z | 1        | /20261218-101112F\n"
            "2026-12-19T01:00:00Z | incremental backup  | finished | 2026-12-18T10:11:12Z | 0/5000100        "
            "    "
            "   | "
            "2026-12-19T01:00:00Z | 2026-12-19T01:00:09Z | 2        | /20261218-101112F_20261219-010000I\n");
}

}  // namespace
}  // namespace pgherd::charm
