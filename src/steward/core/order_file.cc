#include "steward/core/order_file.h"

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/host/identity.h"
#include "steward/core/tools.h"

namespace pgherd::steward {
namespace {

class OrdersOnDisk final : public OrderFile {
  public:
    OrdersOnDisk(const Settings& settings, std::string_view duty) : settings_(settings), duty_(duty) {}

    Result<std::string> read() const override {
        PGHERD_TRY(const auto text, read_if_there(path()));
        return text.value_or("");
    }

    Status write(const std::string& text) override {
        PGHERD_TRY(const auto identity, postgres::find_identity(settings_.agent.postgres.run_as));
        PGHERD_CHECK(postgres::make_directory(identity, settings_.directory));
        return postgres::write_file(identity, path(), text, 0600, Sync::later);
    }

    std::string server() const override { return server_instance(settings_.agent.postgres.data_dir); }

  private:
    std::string path() const { return fmt::format("{}/{}-orders.json", settings_.directory, duty_); }

    const Settings& settings_;
    std::string duty_;
};

}  // namespace

std::unique_ptr<OrderFile> make_order_file(const Settings& settings, std::string_view duty) {
    return std::make_unique<OrdersOnDisk>(settings, duty);
}

}  // namespace pgherd::steward
